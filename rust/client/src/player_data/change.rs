//! A change of the device's save, which knows what it was based on.
//!
//! Several instances of a game share the save, so a change may meet other values than its author
//! has seen. The game and the thread that writes the files apply it by the same rules.

use std::collections::BTreeMap;

use synced_protocol::{
    mutation::{Addition, Rejection},
    player_data::value_hash,
    room_part::RoomFault,
    value::Value,
};

pub(super) const CONFLICT: Rejection = Rejection::Room(RoomFault::Conflict);

/// The values in the file of one section, by their paths. The game may list only some of them.
pub type Values = BTreeMap<String, Value>;
/// The files of a save, by the names of their sections.
pub type Files = BTreeMap<String, Values>;

/// Edits that are saved together or not at all.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Change {
    edits: Vec<Edit>,
}

/// A new value for one entry of a file.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Edit {
    pub section: String,
    pub path: String,
    pub to: Value,
    pub rule: Rule,
}

/// What an edit does if the file has another value than the one that it is based on.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Rule {
    /// It replaces any value.
    Overwrite,
    /// It leaves any value.
    IfMissing,
    /// It leaves any value but this one.
    IfStill(Value),
    /// It refuses the change, unless the file has this value.
    Replace(Value),
    /// Like `Replace`, but the new value is no conflict either. A number is, because the script
    /// may have counted.
    Assign(Value),
    /// It adds the difference from this value, within the bounds of these steps.
    Add(Value, Vec<Addition>),
}

impl Change {
    /// Returns the name of each edit's section.
    pub fn sections(&self) -> impl Iterator<Item = &str> {
        self.edits.iter().map(|edit| edit.section.as_str())
    }

    /// Applies all edits.
    ///
    /// # Errors
    /// Returns why the change does not fit the files, which are then unchanged.
    pub fn apply(&self, files: &mut Files) -> Result<(), Rejection> {
        let mut results: Vec<(&Edit, Value)> = Vec::new();
        for edit in &self.edits {
            let earlier = results
                .iter()
                .rfind(|(other, _)| other.is_for(&edit.section, &edit.path));
            let present = earlier
                .map(|(_, value)| value)
                .or_else(|| files.get(&edit.section)?.get(&edit.path));
            let result = edit.result(present)?;
            results.push((edit, result));
        }
        for (edit, value) in results {
            let values = files.entry(edit.section.clone()).or_default();
            values.insert(edit.path.clone(), value);
        }
        Ok(())
    }

    pub(super) fn push(&mut self, edit: Edit) {
        self.edits.push(edit);
    }

    /// Returns the edits that can refuse the change. The others are bookkeeping.
    pub(super) fn writes(&self) -> impl Iterator<Item = &Edit> {
        self.edits.iter().filter(|edit| {
            matches!(
                edit.rule,
                Rule::Replace(_) | Rule::Assign(_) | Rule::Add(..)
            )
        })
    }

    /// Returns the value that the change assigns to a property.
    pub(super) fn assigned_mut(&mut self, section: &str, path: &str) -> Option<&mut Value> {
        let mut edits = self.edits.iter_mut();
        let found =
            edits.find(|edit| matches!(edit.rule, Rule::Assign(_)) && edit.is_for(section, path));
        found.map(|edit| &mut edit.to)
    }
}

impl Edit {
    fn is_for(&self, section: &str, path: &str) -> bool {
        self.section == section && self.path == path
    }

    fn result(&self, present: Option<&Value>) -> Result<Value, Rejection> {
        let (Some(present), to) = (present, &self.to) else {
            return Ok(self.to.clone());
        };
        match &self.rule {
            Rule::Overwrite => Ok(to.clone()),
            Rule::IfStill(from) | Rule::Replace(from) | Rule::Assign(from) | Rule::Add(from, _)
                if is_same(from, present) =>
            {
                Ok(to.clone())
            }
            Rule::Assign(_) if number(to).is_none() && is_same(to, present) => Ok(to.clone()),
            Rule::IfMissing | Rule::IfStill(_) => Ok(present.clone()),
            Rule::Replace(_) | Rule::Assign(_) => Err(CONFLICT),
            Rule::Add(from, steps) => {
                check_bounds(present, steps)?;
                add_difference(present, from, to).ok_or(CONFLICT)
            }
        }
    }
}

/// Unlike `==`, this also holds for a packed array with a NaN.
pub(super) fn is_same(one: &Value, other: &Value) -> bool {
    one == other || value_hash(one) == value_hash(other)
}

pub(super) const fn number(value: &Value) -> Option<f64> {
    match *value {
        Value::Int(number) => Some(number as f64),
        Value::Float(number) => Some(number),
        _ => None,
    }
}

fn check_bounds(present: &Value, steps: &[Addition]) -> Result<(), Rejection> {
    let mut sum = number(present).ok_or(CONFLICT)?;
    for step in steps {
        sum += number(&step.amount).ok_or(CONFLICT)?;
        if !(step.sum_min..=step.sum_max).contains(&sum) {
            return Err(Rejection::OutOfBounds(step.node));
        }
    }
    Ok(())
}

fn add_difference(present: &Value, from: &Value, to: &Value) -> Option<Value> {
    match (present, from, to) {
        (Value::Int(present), Value::Int(from), Value::Int(to)) => {
            present.checked_add(to.checked_sub(*from)?).map(Value::Int)
        }
        (Value::Float(present), Value::Float(from), Value::Float(to)) => {
            let sum = present + (to - from);
            sum.is_finite().then_some(Value::Float(sum))
        }
        _ => None,
    }
}
