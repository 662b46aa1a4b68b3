//! How a plot shows known samples, in the served page and under its security policy.

use serde_json::json;
use synced_e2e::browser::Browser;
use synced_harness::Outcome;

use crate::{Site, assert_no_errors};

/// Adds the charts `#first` and `#second`, with the same samples at every tenth second of a minute.
/// Their time axes are 600 pixels long, and begin 72 pixels from the left edge.
const CHARTS: &str = r#"(async () => {
    const { Chart } = await import("/assets/chart.js");
    const { duration } = await import("/assets/format.js");
    const columns = {
        time: [0, 10, 20, 30, 40, 50, 60].map((seconds) => 12 * 3600 + seconds),
        low: [1000, 2000, null, 3000, null, 2000, 1000],
        high: [20000, 30000, 40000, 50000, 60000, 50000, 45000],
    };
    for (const id of ["second", "first"]) {
        const chart = new Chart(id, duration, 1000, { low: "Low", high: "<b>High" });
        chart.element.id = id;
        chart.element.style.width = "698px";
        document.body.prepend(chart.element);
        chart.update({ column: (name) => columns[name] });
    }
})()"#;
const LATEST: [&str; 2] = ["Low: 1 ms", "<b>High: 45 ms"];

#[test]
fn a_plot_has_axes_a_legend_and_gaps() -> Outcome {
    let site = Site::start("plot")?;
    let mut browser = open_charts(&site)?;
    assert_eq!(
        texts(&mut browser, "#first .time-axis text")?,
        [
            "12:00:00", "12:00:10", "12:00:20", "12:00:30", "12:00:40", "12:00:50", "12:01:00"
        ]
    );
    assert_eq!(
        texts(&mut browser, "#first .value-axis text")?,
        ["0 ms", "20 ms", "40 ms", "60 ms"]
    );
    assert_eq!(texts(&mut browser, "#first .legend button")?, LATEST);
    let lines = "[...first.querySelectorAll('.curve.series-0 polyline')]
        .map((line) => [...line.points].map((point) => point.x))";
    assert_eq!(
        browser.get::<Vec<Vec<u32>>>(lines)?,
        [[72, 172], [572, 672]]
    );
    let dots = "[...first.querySelectorAll('.curve circle')].map((dot) => dot.cx.baseVal.value)";
    assert_eq!(browser.get::<Vec<u32>>(dots)?, [372]);
    let above_grid = "first.querySelector('.series-1 polyline').points[2].y
        - first.querySelectorAll('.value-axis line')[2].y1.baseVal.value";
    assert!(browser.get::<f64>(above_grid)?.abs() < 0.01, "40 ms");

    browser.get::<()>("void (first.style.width = '298px')")?;
    browser.until("first.querySelectorAll('.time-axis text').length == 3")?;
    assert_eq!(
        browser.get::<Vec<Vec<u32>>>(&format!("{lines}.map((xs) => xs.map(Math.round))"))?,
        [[72, 105], [239, 272]]
    );
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn all_legends_show_the_values_under_the_pointer() -> Outcome {
    let site = Site::start("pointer")?;
    let mut browser = open_charts(&site)?;
    for (x, legend, dots) in [
        (340, ["Low: 3 ms", "<b>High: 50 ms"], 2),
        (300, ["Low: –", "<b>High: 40 ms"], 1),
        (900, LATEST, 0),
    ] {
        let moved = json!({"type": "mouseMoved", "x": x, "y": 100});
        browser.call("Input.dispatchMouseEvent", &moved)?;
        browser.until_text("#first .legend", legend[1])?;
        for chart in ["#first", "#second"] {
            let entries = texts(&mut browser, &format!("{chart} .legend button"))?;
            assert_eq!(entries, legend);
            let marked = texts(&mut browser, &format!("{chart} .cursor circle"))?;
            assert_eq!(marked.len(), dots);
        }
    }
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn the_legend_hides_a_series_and_the_axis_fits_the_rest() -> Outcome {
    const CURVES: &str = "[...first.querySelectorAll('.curve')].map((curve) => curve.classList[1])";
    const CONTROL_CLICK: &str = "void first.querySelector('button.series-1')
        .dispatchEvent(new MouseEvent('click', { ctrlKey: true }))";
    let site = Site::start("legend")?;
    let mut browser = open_charts(&site)?;
    browser.click("#first button.series-1")?;
    assert_eq!(browser.get::<Vec<String>>(CURVES)?, ["series-0"]);
    assert_eq!(
        texts(&mut browser, "#first [aria-pressed=false]")?,
        [LATEST[1]]
    );
    assert_eq!(
        texts(&mut browser, "#first .value-axis text")?,
        ["0 ms", "1 ms", "2 ms", "3 ms"]
    );
    browser.get::<()>(CONTROL_CLICK)?;
    assert_eq!(browser.get::<Vec<String>>(CURVES)?, ["series-1"]);
    browser.get::<()>(CONTROL_CLICK)?;
    assert_eq!(
        browser.get::<Vec<String>>(CURVES)?,
        ["series-0", "series-1"]
    );
    assert_no_errors(&browser);
    Ok(())
}

fn open_charts(site: &Site) -> Outcome<Browser> {
    let mut browser = site.open("rooms")?;
    browser.until_text("#rooms", "default")?;
    let zone = json!({"timezoneId": "UTC"});
    browser.call("Emulation.setTimezoneOverride", &zone)?;
    browser.get::<()>(CHARTS)?;
    // A plot learns its width in the next frame.
    browser.until("document.querySelectorAll('.time-axis text').length == 14")?;
    Ok(browser)
}

fn texts(browser: &mut Browser, selector: &str) -> Outcome<Vec<String>> {
    let all = format!("document.querySelectorAll({})", json!(selector));
    browser.get(&format!("[...{all}].map((element) => element.textContent)"))
}
