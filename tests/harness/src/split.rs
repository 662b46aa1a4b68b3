//! Splits items evenly into parts.

use std::ops::Range;

/// The index range of each part when `items` are split into `parts`, as evenly as possible. Empty
/// parts are left out.
pub fn split_evenly(items: usize, parts: usize) -> impl Iterator<Item = Range<usize>> {
    let parts = parts.min(items);
    (0..parts).map(move |part| items * part / parts..items * (part + 1) / parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_item_is_in_exactly_one_part_and_no_part_is_empty() {
        for (items, parts) in [
            (100, 4),
            (100, 8),
            (1_000, 7),
            (7, 3),
            (2, 4),
            (3, 4),
            (1, 1),
        ] {
            let ranges: Vec<_> = split_evenly(items, parts).collect();
            assert!(ranges.iter().all(|range| !range.is_empty()));
            assert!(ranges.into_iter().flatten().eq(0..items));
        }
    }

    #[test]
    fn part_sizes_differ_by_at_most_one() {
        let sizes: Vec<_> = split_evenly(98, 4).map(|range| range.len()).collect();
        assert_eq!(sizes, [24, 25, 24, 25]);
    }
}
