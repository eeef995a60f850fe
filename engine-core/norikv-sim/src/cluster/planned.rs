//! The parts of the simulator that only a plan or a watcher reaches.
//!
//! The event loop calls them through pointers. So a program that opens only calm runs, such as the
//! page's first module, links none of them.

use norikv_node::RequestId;

use crate::cluster::Simulation;
use crate::cluster::system::{CallResult, Cluster};
use crate::cluster::workload::Workload;
use crate::cluster::workload::namespaces::NamespaceClients;

#[derive(Debug)]
pub(crate) struct Planned {
    pub(crate) execute_entry: fn(&mut Simulation, usize),
    pub(crate) send_task_call: fn(&mut Workload, &mut Cluster, usize),
    pub(crate) on_task_result: fn(&mut Workload, &mut Cluster, usize, CallResult),
    pub(crate) poll_watcher: fn(&mut Workload, &mut Cluster, usize),
    pub(crate) on_watcher_result: fn(&mut Workload, &mut Cluster, usize, RequestId, CallResult),
    pub(crate) tick_namespaces: fn(&mut NamespaceClients, &mut Cluster),
    pub(crate) on_namespace_result: fn(&mut NamespaceClients, &mut Cluster, RequestId, CallResult),
}

pub(crate) const PLANNED: Planned = Planned {
    execute_entry: Simulation::execute_entry,
    send_task_call: Workload::send_task_call,
    on_task_result: Workload::on_task_result,
    poll_watcher: Workload::poll_watcher,
    on_watcher_result: Workload::on_watcher_result,
    tick_namespaces: NamespaceClients::tick,
    on_namespace_result: NamespaceClients::handle_result,
};
