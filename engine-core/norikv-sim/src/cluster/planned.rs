//! The parts of the simulator that only a plan or a watcher reaches.
//!
//! The event loop calls them through pointers. So a program that opens only calm runs, such as the
//! page's first module, links none of them.

use norikv_node::RequestId;

use crate::cluster::Simulation;
use crate::cluster::client::CallResult;

#[derive(Debug)]
pub(crate) struct Planned {
    pub(crate) execute_entry: fn(&mut Simulation, usize),
    pub(crate) send_task_call: fn(&mut Simulation, usize),
    pub(crate) on_task_result: fn(&mut Simulation, usize, CallResult),
    pub(crate) poll_watcher: fn(&mut Simulation, usize),
    pub(crate) on_watcher_result: fn(&mut Simulation, usize, RequestId, CallResult),
}

pub(crate) const PLANNED: Planned = Planned {
    execute_entry: Simulation::execute_entry,
    send_task_call: Simulation::send_task_call,
    on_task_result: Simulation::on_task_result,
    poll_watcher: Simulation::poll_watcher,
    on_watcher_result: Simulation::on_watcher_result,
};

impl Simulation {
    pub(crate) const fn planned(&self) -> &'static Planned {
        (self.planned).expect("a calm run has no plan and no watchers")
    }
}
