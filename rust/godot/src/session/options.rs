//! Reads the options that a game passes as a dictionary.

use std::ops::RangeInclusive;

use godot::prelude::*;
use synced_protocol::sketch::Epsilon;

/// A dictionary of options with a fixed set of keys. Error messages name the key.
#[derive(Debug)]
pub(crate) struct Options<'a> {
    given: &'a VarDictionary,
}

impl<'a> Options<'a> {
    pub(crate) fn new(given: &'a VarDictionary, known: &[&str]) -> Result<Self, String> {
        for (key, _) in given.iter_shared() {
            let key = key.stringify().to_string();
            if !known.contains(&key.as_str()) {
                return Err(format!(
                    "unknown option \"{key}\". Valid options: {}",
                    known.join(", ")
                ));
            }
        }
        Ok(Self { given })
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.value(key).is_some()
    }

    pub(crate) fn text(&self, key: &str, default: &str) -> Result<String, String> {
        match self.value(key) {
            None => Ok(default.to_owned()),
            Some(value) => match value.get_type() {
                VariantType::STRING | VariantType::STRING_NAME => Ok(value.stringify().to_string()),
                _ => Err(format!("option \"{key}\" must be a String")),
            },
        }
    }

    /// Reads an array of strings, which is empty by default.
    pub(crate) fn texts(&self, key: &str) -> Result<Vec<String>, String> {
        let Some(value) = self.value(key) else {
            return Ok(Vec::new());
        };
        let texts = value.try_to::<VarArray>().ok().and_then(|items| {
            let texts = items
                .iter_shared()
                .map(|item| item.try_to::<GString>().ok());
            texts.map(|text| Some(text?.to_string())).collect()
        });
        let texts = texts.or_else(|| {
            let texts = value.try_to::<PackedStringArray>().ok()?;
            Some(texts.as_slice().iter().map(GString::to_string).collect())
        });
        texts.ok_or_else(|| format!("option \"{key}\" must be an Array of Strings"))
    }

    /// Reads a dictionary, which is empty by default.
    pub(crate) fn entries(&self, key: &str) -> Result<Vec<(Variant, Variant)>, String> {
        let Some(value) = self.value(key) else {
            return Ok(Vec::new());
        };
        let entries = value
            .try_to::<AnyDictionary>()
            .map_err(|_| format!("option \"{key}\" must be a Dictionary"))?;
        Ok(entries.iter_shared().collect())
    }

    /// A missing option is `false`.
    pub(crate) fn boolean(&self, key: &str) -> Result<bool, String> {
        self.value(key).map_or(Ok(false), |value| {
            value
                .try_to()
                .map_err(|_| format!("option \"{key}\" must be a bool"))
        })
    }

    pub(crate) fn integer(
        &self,
        key: &str,
        default: u64,
        range: RangeInclusive<u64>,
    ) -> Result<u64, String> {
        let Some(value) = self.value(key) else {
            return Ok(default);
        };
        let number = value
            .try_to::<i64>()
            .ok()
            .and_then(|number| u64::try_from(number).ok());
        number
            .filter(|number| range.contains(number))
            .ok_or_else(|| {
                format!(
                    "option \"{key}\" must be an int from {} to {}",
                    range.start(),
                    range.end()
                )
            })
    }

    /// Reads an int or a float.
    pub(crate) fn number(
        &self,
        key: &str,
        default: f64,
        range: RangeInclusive<f64>,
    ) -> Result<f64, String> {
        let Some(value) = self.value(key) else {
            return Ok(default);
        };
        let integer = value.try_to::<i64>().map(|integer| integer as f64);
        let number = integer.or_else(|_| value.try_to::<f64>()).ok();
        number
            .filter(|number| range.contains(number))
            .ok_or_else(|| {
                format!(
                    "option \"{key}\" must be a number from {} to {}",
                    range.start(),
                    range.end()
                )
            })
    }

    pub(crate) fn epsilon(&self, key: &str) -> Result<Epsilon, String> {
        self.value(key).map_or(Ok(Epsilon::DEFAULT), |value| {
            let epsilon = value.try_to().ok().and_then(Epsilon::configured);
            epsilon.ok_or_else(|| format!("option \"{key}\" must be {}", Epsilon::ALLOWED))
        })
    }

    pub(crate) fn value(&self, key: &str) -> Option<Variant> {
        self.given.get(key)
    }
}
