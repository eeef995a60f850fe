//! Keeps one scene from the middle of the final checks.

use alloc::boxed::Box;

use norikv_types::Mono;

use super::{Focus, Moment, Scene};
use crate::cluster::Simulation;

/// Takes the scene at its goal, or at a violation before that.
#[derive(Debug)]
pub(crate) struct Camera {
    goal: Moment,
    focus: Focus,
    /// A pointer, so that a program without a playback does not link the scene.
    take: fn(&Simulation, Focus) -> Scene,
    scene: Option<Box<Scene>>,
}

impl Camera {
    pub(super) fn new(goal: Moment, focus: Focus) -> Self {
        Self {
            goal,
            focus,
            take: Simulation::scene,
            scene: None,
        }
    }

    pub(super) fn scene(&self) -> Option<Scene> {
        self.scene.as_deref().cloned()
    }
}

impl Simulation {
    /// Takes the scene if moving on to `next` would pass the camera's goal.
    pub(crate) fn capture_before(&mut self, next: Mono) {
        match self.camera.as_ref().map(|camera| camera.goal) {
            Some(goal) if self.steps >= goal.steps => self.capture(self.now),
            Some(goal) if next > goal.at => self.capture(goal.at),
            _ => {}
        }
    }

    pub(crate) fn capture(&mut self, at: Mono) {
        if let Some(mut camera) = self.camera.take_if(|camera| camera.scene.is_none()) {
            let scene = (camera.take)(self, camera.focus);
            camera.scene = Some(Box::new(Scene { at, ..scene }));
            self.camera = Some(camera);
        }
    }
}
