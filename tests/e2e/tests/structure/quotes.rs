//! The documentation quotes the figures of the published benchmark report.

use synced_harness::{
    Outcome,
    quotes::{self, DEFINITIONS, PUBLISHED, QuotedFigures, SAMPLES},
};

use crate::workspace::assert_none;

#[test]
fn quoted_figures_equal_those_of_the_published_report() -> Outcome {
    let samples = quotes::read(format!("{PUBLISHED}/{SAMPLES}"))?;
    let figures = QuotedFigures::new(&quotes::read(DEFINITIONS)?, &samples)?;
    let mut violations = Vec::new();
    for (path, page) in quotes::pages()? {
        let updated = figures.update(&page, |_| None)?;
        let lines = updated.lines().zip(page.lines());
        let changed = lines.filter(|(new, old)| new != old);
        violations.extend(changed.map(|(new, _)| format!("{}: {new}", path.display())));
    }
    assert_none("change these lines to", violations);
    Ok(())
}

#[test]
fn a_quote_gets_the_median_or_else_the_provisional_value() -> Outcome {
    let definitions = "heading\ngap,failover,gap,,mean,1 ms\nnew,voice,a,,b,2.8";
    let samples = [9.0, 13.4, 50.0].map(|ms| format!("failover,gap,kills=3,mean,ms,1,{ms},0,0\n"));
    let figures = QuotedFigures::new(definitions, &samples.concat())?;
    let page = r#"[a](a.md "gap") [7 ms](b/report.md#old "gap"), [?](report.md "new")."#;
    assert_eq!(
        figures.update(page, |section| (section == "failover")
            .then(|| "kills".to_owned()))?,
        r#"[a](a.md "gap") [13 ms](b/report.md#kills "gap"), [2.8](report.md "new")."#
    );
    assert!(figures.update(r#"[1](report.md "x")"#, |_| None).is_err());
    assert!(QuotedFigures::new("heading\ngap,failover,gap,,mean,", "").is_err());
    assert_eq!(
        [0.0604, 0.312, 6.84, 122.4, 29_149.0].map(quotes::rounded),
        ["0.060", "0.31", "6.8", "122", "29100"]
    );
    Ok(())
}
