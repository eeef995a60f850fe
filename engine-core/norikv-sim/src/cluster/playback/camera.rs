//! Keeps one scene from the middle of the final checks.

use alloc::boxed::Box;

use norikv_types::Mono;

use super::chart::OtherChart;
use super::scene::Viewer;
use super::{Focus, Moment, Scene};
use crate::cluster::system::Cluster;
use crate::cluster::workload::Workload;

/// Takes the scene at its goal, or at a violation before that.
#[derive(Debug)]
pub(crate) struct Camera {
    goal: Moment,
    focus: Focus,
    /// A pointer, so that a program without a playback does not link the scene.
    take: fn(&Viewer<'_>, Focus) -> Scene,
    other_chart: Option<OtherChart>,
    scene: Option<Box<Scene>>,
}

impl Camera {
    pub(super) fn new(goal: Moment, focus: Focus, other_chart: Option<OtherChart>) -> Self {
        Self {
            goal,
            focus,
            other_chart,
            take: |viewer, focus| viewer.scene(focus),
            scene: None,
        }
    }

    /// Takes the scene if moving on to `next` would pass the goal.
    pub(crate) fn capture_before(&mut self, cluster: &Cluster, workload: &Workload, next: Mono) {
        if cluster.steps() >= self.goal.steps {
            self.capture(cluster, workload, cluster.now());
        } else if next > self.goal.at {
            self.capture(cluster, workload, self.goal.at);
        }
    }

    /// Takes the scene, unless it has one.
    pub(crate) fn capture(&mut self, cluster: &Cluster, workload: &Workload, at: Mono) {
        if self.scene.is_none() {
            let viewer = Viewer {
                cluster,
                workload,
                other_chart: self.other_chart,
            };
            let scene = (self.take)(&viewer, self.focus);
            self.scene = Some(Box::new(Scene { at, ..scene }));
        }
    }

    pub(super) fn scene(&self) -> Option<Scene> {
        self.scene.as_deref().cloned()
    }
}
