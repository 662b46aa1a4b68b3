use super::*;
use crate::{error::DecodeError, id::mix, limits::MAX_SKETCH_CELLS};

fn key(seed: u64, epsilon: Epsilon) -> SketchKey {
    SketchKey {
        seed: u128::from(mix(seed)).to_le_bytes(),
        epsilon,
    }
}

const fn item(id: u64) -> Item {
    Item {
        id,
        slot: Slot::HEADER,
    }
}

/// Returns the sketches of two sets of `size` items, of which the first `changed` differ.
fn pair(key: SketchKey, size: u64, changed: u64) -> [Sketch; 2] {
    [0, 1].map(|side| {
        let mut sketch = Sketch::new(key, MAX_SKETCH_CELLS);
        (0..size).for_each(|id| sketch.insert(item(id), [side * u64::from(id < changed), 0]));
        sketch
    })
}

/// Returns the outcome, the bytes of the answers, and the number of requests.
fn reconcile([local, remote]: &[Sketch; 2], cells_max: usize) -> (Progress, usize, usize) {
    let (mut decoder, mut bytes) = (Decoder::new(local, cells_max), 0);
    for requests in 1.. {
        for message in remote.answer(decoder.request()) {
            bytes += message.cells.len() + message.counts.len();
            if let done @ (Progress::Decoded(_) | Progress::TooLarge) =
                decoder.add(&message).unwrap()
            {
                return (done, bytes, requests);
            }
        }
    }
    unreachable!()
}

#[test]
fn the_cost_follows_the_difference_and_not_the_set() {
    for (seed, (changed, bytes_max, requests_max)) in
        (0..).zip([(0, 2_000, 1), (10, 2_000, 1), (1_000, 60_000, 8)])
    {
        let [small, large] = [1_000, 10_000].map(|size| {
            reconcile(
                &pair(key(seed, Epsilon::DEFAULT), size, changed),
                MAX_SKETCH_CELLS,
            )
        });
        assert_eq!(small, large);
        assert_eq!(small.0, Progress::Decoded((0..changed).map(item).collect()));
        assert!(
            small.1 < bytes_max && small.2 <= requests_max,
            "{changed}: {} bytes, {} requests",
            small.1,
            small.2
        );
    }
}

#[test]
fn removing_an_item_undoes_its_insertion() {
    let [mut sketch, unchanged] = pair(key(1, Epsilon::DEFAULT), 100, 0);
    sketch.insert(item(500), [1, 2]);
    assert_ne!(sketch, unchanged);
    sketch.remove(item(500), [1, 2]);
    assert_eq!(sketch, unchanged);
}

#[test]
fn a_difference_beyond_the_limit_is_abandoned_after_the_first_answer() {
    let (progress, _, requests) = reconcile(&pair(key(2, Epsilon::DEFAULT), 3_000, 3_000), 2_000);
    assert_eq!((progress, requests), (Progress::TooLarge, 1));
}

#[test]
fn differences_are_missed_at_the_rate_of_epsilon() {
    let epsilon = Epsilon::new(0.125).unwrap();
    let (Progress::Decoded(found), ..) =
        reconcile(&pair(key(3, epsilon), 4_000, 4_000), MAX_SKETCH_CELLS)
    else {
        panic!("not decoded")
    };
    // 500 are expected, with a standard deviation of 21.
    assert!(
        (420..580).contains(&(4_000 - found.len())),
        "{}",
        found.len()
    );
}

#[test]
fn epsilon_determines_the_width_and_the_rounds() {
    let derived =
        |probability| Epsilon::new(probability).map(|epsilon| (epsilon.bits(), epsilon.rounds()));
    assert_eq!(Epsilon::new(1e-9), Some(Epsilon::DEFAULT));
    assert_eq!(
        [0.5, 0.01, 1e-19].map(derived),
        [Some((1, 64)), Some((7, 10)), Some((64, 1))]
    );
    assert_eq!([0.0, 1e-30, 0.6, -0.1, f64::NAN].map(derived), [None; 5]);
}

#[test]
fn forged_cells_end_the_round() {
    let key = key(4, Epsilon::DEFAULT);
    let [empty, one] = [0, 1].map(|size| pair(key, size, 0)[0].clone());
    // The symbol is missing from the first cell, so peeling it there puts it back into the others.
    let mut decoder = Decoder::new(&empty, FIRST_CELLS);
    let mut message = one.answer(decoder.request()).next().unwrap();
    message.cells[..key.cell_bytes()].fill(0);
    assert_eq!(decoder.add(&message), Ok(Progress::TooLarge));

    // Random cells with honest counts are asked for until the limit, and never beyond it.
    let (mut decoder, mut random) = (
        Decoder::new(&empty, 4_000),
        (0..).map(|seed| mix(seed) as u8),
    );
    loop {
        let mut message = empty.answer(decoder.request()).next().unwrap();
        message.cells.fill_with(|| random.next().unwrap());
        if decoder.add(&message).unwrap() == Progress::TooLarge {
            break;
        }
    }
    assert_eq!(decoder.request().end, 4_000);
    assert_eq!(
        decoder.add(&message),
        Err(DecodeError::OutOfRange { what: "sketch" })
    );
}
