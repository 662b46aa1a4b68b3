//! The median, quantiles and range of repeated measurements.

use std::fmt;

/// The sorted values of one metric.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Distribution(Vec<f64>);

impl FromIterator<f64> for Distribution {
    fn from_iter<I: IntoIterator<Item = f64>>(values: I) -> Self {
        let mut values: Vec<_> = values.into_iter().collect();
        values.sort_by(f64::total_cmp);
        Self(values)
    }
}

impl Distribution {
    /// Adds a value.
    pub fn add(&mut self, value: f64) {
        let index = self.0.partition_point(|other| *other < value);
        self.0.insert(index, value);
    }

    /// Returns the quantile for `share` (0 to 1), or NaN if there are no values.
    #[must_use]
    pub fn quantile(&self, share: f64) -> f64 {
        let last = self.0.len().saturating_sub(1);
        let index = (share * last as f64).round() as usize;
        self.0.get(index).copied().unwrap_or(f64::NAN)
    }

    /// Returns the median.
    #[must_use]
    pub fn median(&self) -> f64 {
        self.quantile(0.5)
    }

    /// Returns the mean, or NaN if there are no values.
    #[must_use]
    pub fn mean(&self) -> f64 {
        self.0.iter().sum::<f64>() / self.0.len() as f64
    }

    /// Returns the number of values.
    #[must_use]
    pub const fn count(&self) -> usize {
        self.0.len()
    }
}

/// Shows the median, and the range if there are several values.
impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [min, median, max] = [0.0, 0.5, 1.0].map(|share| self.quantile(share));
        let digits = match median.abs() {
            ..10.0 => 2,
            10.0..100.0 => 1,
            _ => 0,
        };
        write!(f, "{median:.digits$}")?;
        if self.count() > 1 {
            write!(f, " ({min:.digits$} to {max:.digits$})")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_those_of_the_sorted_values() {
        let mut values = Distribution::from_iter([3.0, 1.0]);
        values.add(2.0);
        assert_eq!(
            [0.0, 0.5, 1.0].map(|share| values.quantile(share)),
            [1.0, 2.0, 3.0]
        );
        assert!((values.mean() - 2.0).abs() < 1e-9);
        assert!(Distribution::default().median().is_nan());
    }
}
