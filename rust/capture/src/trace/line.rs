//! Parses and formats a sample as a line of a trace.

use std::{
    fmt::{self, Write},
    str::SplitAsciiWhitespace,
};

use glam::{Quat, Vec3};
use synced_protocol::{
    input::{Controls, InputFrame},
    time::Micros,
};

/// The maximum deviation of an orientation's length from 1.
const UNIT_ERROR_MAX: f32 = 0.01;

/// Parses a line that is neither empty nor a comment.
///
/// # Errors
/// Returns a message if the line has the wrong number of fields or an invalid value.
pub(super) fn parse(line: &str) -> Result<InputFrame, String> {
    let mut fields = Fields(line.split_ascii_whitespace());
    let frame = InputFrame {
        sampled_at: Micros(fields.number::<f64>()?.max(0.0) as u64),
        position: Vec3::from_array(fields.numbers()?),
        orientation: Quat::from_array(fields.numbers()?),
        linear_velocity: Vec3::from_array(fields.numbers()?),
        angular_velocity: Vec3::from_array(fields.numbers()?),
        controls: Controls {
            buttons: fields.number::<f32>()? as u16,
            trigger: fields.number()?,
            grip: fields.number()?,
            stick: fields.numbers()?,
        },
        is_jump: !fields.is_at_end() && fields.number::<f32>()? != 0.0,
    };
    if !fields.is_at_end() {
        return Err("expected at most 20 numbers".to_owned());
    }
    if (frame.orientation.length() - 1.0).abs() > UNIT_ERROR_MAX {
        return Err("the orientation is not a unit quaternion".to_owned());
    }
    Ok(frame)
}

/// Appends a sample as a line, which parses back to a bit-identical sample.
pub(super) fn append(frame: &InputFrame, text: &mut String) {
    // Writing to a `String` cannot fail.
    let _ = try_append(frame, text);
}

fn try_append(frame: &InputFrame, text: &mut String) -> fmt::Result {
    let controls = &frame.controls;
    write!(text, "{}", frame.sampled_at.0)?;
    append_numbers(frame.position.as_ref(), text)?;
    append_numbers(frame.orientation.as_ref(), text)?;
    append_numbers(frame.linear_velocity.as_ref(), text)?;
    append_numbers(frame.angular_velocity.as_ref(), text)?;
    write!(text, " {}", controls.buttons)?;
    append_numbers(&[controls.trigger, controls.grip], text)?;
    append_numbers(&controls.stick, text)?;
    writeln!(text, " {}", u8::from(frame.is_jump))
}

/// Writes the shortest text that parses to the same number.
fn append_numbers(numbers: &[f32], text: &mut String) -> fmt::Result {
    numbers.iter().try_for_each(|number| {
        if *number == 0.0 {
            text.write_str(" 0")
        } else {
            write!(text, " {number:?}")
        }
    })
}

/// The remaining fields of a line.
struct Fields<'a>(SplitAsciiWhitespace<'a>);

impl Fields<'_> {
    fn number<T: Number>(&mut self) -> Result<T, String> {
        let field = self.0.next().ok_or("expected at least 19 numbers")?;
        let number: T = field
            .parse()
            .map_err(|_| format!("\"{field}\" is not a number"))?;
        if number.into().is_finite() {
            Ok(number)
        } else {
            Err(format!("\"{field}\" is not finite"))
        }
    }

    fn numbers<const N: usize>(&mut self) -> Result<[f32; N], String> {
        let mut numbers = [0.0; N];
        for number in &mut numbers {
            *number = self.number()?;
        }
        Ok(numbers)
    }

    fn is_at_end(&self) -> bool {
        self.0.clone().next().is_none()
    }
}

trait Number: std::str::FromStr + Into<f64> + Copy {}

impl Number for f32 {}
impl Number for f64 {}

#[cfg(test)]
mod tests {
    use super::{super::format::LINE_BYTES_MAX, *};

    const LINE: &str = "0.1 1.2 -0.3 0 0 0 1 1 0 0 0 0 0 3 0.5 0 0 0";

    #[test]
    fn a_sample_round_trips_exactly() {
        let frame = InputFrame {
            sampled_at: Micros(1_234_567_890_123),
            position: Vec3::new(1.0 / 3.0, -1e-7, 123.456_79),
            orientation: Quat::from_rotation_x(0.123_456_79),
            linear_velocity: Vec3::new(f32::MIN_POSITIVE, f32::MAX, -0.1),
            angular_velocity: Vec3::new(0.3, 0.2, 0.1),
            controls: Controls {
                buttons: u16::MAX,
                trigger: 1.0 / 3.0,
                grip: 1.0,
                stick: [-1.0, 0.7],
            },
            is_jump: true,
        };
        let mut text = String::new();
        append(&frame, &mut text);
        assert_eq!(parse(&text).unwrap(), frame);
    }

    #[test]
    fn the_longest_line_is_within_its_limit() {
        const LONGEST: f32 = -1.175_494_4e-38;
        let frame = InputFrame {
            sampled_at: Micros(u64::MAX),
            position: Vec3::splat(LONGEST),
            orientation: Quat::from_array([LONGEST; 4]),
            linear_velocity: Vec3::splat(LONGEST),
            angular_velocity: Vec3::splat(LONGEST),
            controls: Controls {
                buttons: u16::MAX,
                trigger: LONGEST,
                grip: LONGEST,
                stick: [LONGEST; 2],
            },
            is_jump: true,
        };
        let mut text = String::new();
        append(&frame, &mut text);
        assert!(text.len() <= LINE_BYTES_MAX, "{} bytes", text.len());
    }

    #[test]
    fn the_jump_field_defaults_to_false() {
        assert!(!parse(&format!("1 {LINE}")).unwrap().is_jump);
        assert!(!parse(&format!("1 {LINE} 0")).unwrap().is_jump);
        assert!(parse(&format!("1 {LINE} 1")).unwrap().is_jump);
    }

    #[test]
    fn errors_say_what_is_wrong_with_a_line() {
        for (line, fault) in [
            ("0 1 2", "expected at least 19 numbers"),
            (&format!("0 {LINE} 1 1"), "expected at most 20 numbers"),
            (&format!("x {LINE}"), "\"x\" is not a number"),
            (&format!("inf {LINE}"), "\"inf\" is not finite"),
            (&format!("0 {LINE} nan"), "\"nan\" is not finite"),
            (
                &format!("1 {}", LINE.replace("0 0 0 1 1", "0 0 0 2 1")),
                "the orientation is not a unit quaternion",
            ),
        ] {
            assert_eq!(parse(line).unwrap_err(), fault);
        }
    }
}
