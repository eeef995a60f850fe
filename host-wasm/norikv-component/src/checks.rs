//! The world `filesystem-checks`. It runs nori-env's conformance suite in the directory that the
//! host preopens.

use alloc::sync::Arc;

use nori_env::{BlockStore, ExtentStore, conformance};

use crate::Component;
use crate::bindings::Guest;
use crate::filesystem::{Blocks, Claim, Device, Dir, root};

impl Guest for Component {
    fn check() {
        conformance::run(&|| {
            let dir = Dir::new(claim());
            for id in dir.list().expect("the directory can be read") {
                dir.delete(id)
                    .expect("a file that was listed can be deleted");
            }
            Arc::new(dir)
        });
        conformance::run(&|| {
            let device = Device::open(claim()).expect("the file can be opened");
            let device = device.expect("the host made a file for the device");
            let store = ExtentStore::format(Arc::new(device)).expect("it can be formatted");
            Arc::new(Blocks::new(store))
        });
    }
}

fn claim() -> Claim {
    let root = root().expect("the host opened a directory");
    Claim::new(root).expect("the directory can be written")
}
