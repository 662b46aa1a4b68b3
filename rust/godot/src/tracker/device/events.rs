//! Collects the engine's mouse and gamepad input events.

use std::{cell::RefCell, rc::Rc};

use glam::Vec2;
use godot::{
    classes::{
        Input, InputEvent, InputEventJoypadButton, InputEventJoypadMotion, InputEventMouseButton,
        InputEventMouseMotion, Window,
    },
    global::{JoyAxis, JoyButton, MouseButton},
    prelude::*,
};

use crate::engine::hierarchy;

/// The maximum number of events per frame, enough for 100 ms of an 8 kHz mouse. Beyond it, the
/// oldest events are dropped.
const EVENTS_MAX: usize = 800;

/// A mouse or gamepad event.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum DeviceEvent {
    /// In pixels. Positive is right and down.
    MouseMoved(Vec2),
    MouseButton(MouseButton, bool),
    /// From -1 to 1, where positive is right or down. From 0 to 1 for a trigger.
    PadAxis(JoyAxis, f32),
    PadButton(JoyButton, bool),
}

impl DeviceEvent {
    fn of(event: Gd<InputEvent>) -> Option<Self> {
        let event = match event.try_cast::<InputEventMouseMotion>() {
            Ok(motion) => {
                let Vector2 { x, y } = motion.get_relative();
                return Some(Self::MouseMoved(Vec2::new(x, y)));
            }
            Err(event) => event,
        };
        let event = match event.try_cast::<InputEventMouseButton>() {
            Ok(button) => {
                return Some(Self::MouseButton(
                    button.get_button_index(),
                    button.is_pressed(),
                ));
            }
            Err(event) => event,
        };
        let event = match event.try_cast::<InputEventJoypadMotion>() {
            Ok(motion) => return Some(Self::PadAxis(motion.get_axis(), motion.get_axis_value())),
            Err(event) => event,
        };
        let button = event.try_cast::<InputEventJoypadButton>().ok()?;
        Some(Self::PadButton(
            button.get_button_index(),
            button.is_pressed(),
        ))
    }
}

/// The events since the last frame. Collected only while a hand needs them.
#[derive(Debug, Default)]
pub(crate) struct DeviceEvents {
    /// Shared with the listener.
    queue: Rc<RefCell<Vec<DeviceEvent>>>,
    /// The game's window and the callable connected to its input.
    listener: Option<(Gd<Window>, Callable)>,
    /// The game's input accumulation setting from before the mouse was used as a hand.
    was_accumulated: Option<bool>,
}

impl DeviceEvents {
    /// Starts or stops listening to all devices, and to individual mouse movements.
    pub(crate) fn listen(&mut self, is_wanted: bool, is_mouse_wanted: bool) {
        if is_wanted != self.listener.is_some() {
            self.set_connected(is_wanted);
        }
        if is_mouse_wanted != self.was_accumulated.is_some() {
            self.set_splits_movements(is_mouse_wanted);
        }
    }

    pub(crate) fn stop_listening(&mut self) {
        if self.listener.is_some() {
            self.set_connected(false);
        }
        if self.was_accumulated.is_some() {
            self.set_splits_movements(false);
        }
    }

    /// Takes the events since the last call, in order.
    pub(crate) fn take(&mut self, events: &mut Vec<DeviceEvent>) {
        events.clear();
        std::mem::swap(&mut *self.queue.borrow_mut(), events);
    }

    fn set_connected(&mut self, is_wanted: bool) {
        if let Some((mut window, listener)) = self.listener.take()
            && window.is_instance_valid()
        {
            window.disconnect("window_input", &listener);
        }
        self.queue.borrow_mut().clear();
        if let Some(mut window) = main_window().filter(|_| is_wanted) {
            let queue = self.queue.clone();
            let listener = Callable::from_fn("synced_devices", move |arguments| {
                let event = arguments.first().and_then(|event| event.try_to().ok());
                if let Some(event) = event.and_then(DeviceEvent::of) {
                    push(&mut queue.borrow_mut(), event);
                }
            });
            window.connect("window_input", &listener);
            self.listener = Some((window, listener));
        }
    }

    /// Disables input accumulation, which merges all mouse movements in a frame into one event.
    fn set_splits_movements(&mut self, is_wanted: bool) {
        let mut input = Input::singleton();
        if is_wanted {
            self.was_accumulated = Some(input.is_using_accumulated_input());
            input.set_use_accumulated_input(false);
        } else if let Some(was_accumulated) = self.was_accumulated.take() {
            input.set_use_accumulated_input(was_accumulated);
        }
    }
}

fn push(queue: &mut Vec<DeviceEvent>, event: DeviceEvent) {
    if queue.len() == EVENTS_MAX {
        queue.remove(0);
    }
    queue.push(event);
}

fn main_window() -> Option<Gd<Window>> {
    hierarchy::scene_tree()?.get_root()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_drops_the_oldest_events() {
        let mut events = DeviceEvents::default();
        let moved = |number: usize| DeviceEvent::MouseMoved(Vec2::new(number as f32, 0.0));
        (0..EVENTS_MAX + 2).for_each(|number| push(&mut events.queue.borrow_mut(), moved(number)));
        let mut taken = vec![moved(0)];
        events.take(&mut taken);
        assert_eq!(taken, (2..EVENTS_MAX + 2).map(moved).collect::<Vec<_>>());
        events.take(&mut taken);
        assert_eq!(taken, []);
    }
}
