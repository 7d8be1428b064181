//! Draws line charts with logarithmic axes as SVG, in a grid of panels with one legend.

const COLUMNS_MAX: usize = 2;
const PANEL_WIDTH: f64 = 440.0;
const PANEL_HEIGHT: f64 = 310.0;
/// The height of the title and the legend.
const HEADER_HEIGHT: f64 = 56.0;
/// The edges of the plot inside a panel.
const LEFT: f64 = 68.0;
const RIGHT: f64 = PANEL_WIDTH - 28.0;
const TOP: f64 = 32.0;
const BOTTOM: f64 = PANEL_HEIGHT - 52.0;
/// A generous width of one character of the legend.
const CHARACTER_WIDTH: f64 = 7.5;

/// One line. Its coordinates are finite and positive.
pub(super) struct Series {
    pub(super) label: &'static str,
    pub(super) colour: &'static str,
    /// The value of `stroke-dasharray`.
    pub(super) dashes: &'static str,
    pub(super) points: Vec<(f64, f64)>,
}

/// One plot, with at least one point.
pub(super) struct Panel {
    pub(super) title: String,
    pub(super) series: Vec<Series>,
}

/// A logarithmic axis that starts and ends at a tick.
struct Axis {
    ticks: Vec<f64>,
}

impl Axis {
    /// An axis that contains all values. Each decade has ticks at 1, 2 and 5, or on a long axis only at 1.
    fn containing(values: impl Iterator<Item = f64>) -> Axis {
        let (min, max) =
            values.fold((f64::MAX, f64::MIN), |(min, max), value| (min.min(value), max.max(value)));
        let steps: &[f64] = if max / min > 200.0 { &[1.0] } else { &[1.0, 2.0, 5.0] };
        let decades = min.log10().floor() as i32 - 1..=max.log10().ceil() as i32 + 1;
        // Parsing gives the nearest double, which is printed without a rounding error.
        let tick = |step, decade| format!("{step}e{decade}").parse::<f64>().expect("a number");
        let all: Vec<f64> =
            decades.flat_map(|decade| steps.iter().map(move |step| tick(step, decade))).collect();
        let first = all.iter().rposition(|tick| *tick <= min).expect("the ticks start below the values");
        let last = all.iter().position(|tick| *tick >= max).expect("the ticks end above the values");
        Axis { ticks: all[first..=last.max(first + 1)].to_vec() }
    }

    /// The coordinate of a value, if the axis runs from `start` to `end`.
    fn place(&self, value: f64, start: f64, end: f64) -> f64 {
        let (min, max) = (self.ticks[0], self.ticks[self.ticks.len() - 1]);
        start + (end - start) * (value / min).ln() / (max / min).ln()
    }
}

/// The SVG document. `labels` are those of the horizontal and the vertical axis.
pub(super) fn draw(title: &str, labels: [&str; 2], panels: &[Panel]) -> String {
    let mut legend: Vec<&Series> = Vec::new();
    for series in panels.iter().flat_map(|panel| &panel.series) {
        if legend.iter().all(|known| known.label != series.label) {
            legend.push(series);
        }
    }
    let mut body = vec![text(16.0, 22.0, r#"font-size="16" font-weight="bold""#, title)];
    let mut x = 16.0;
    for series in legend {
        body.extend([line(series, &[(x, 42.0), (x + 28.0, 42.0)]), text(x + 34.0, 46.0, "", series.label)]);
        x += 50.0 + series.label.len() as f64 * CHARACTER_WIDTH;
    }
    for (index, panel) in panels.iter().enumerate() {
        let left = (index % COLUMNS_MAX) as f64 * PANEL_WIDTH;
        let top = HEADER_HEIGHT + (index / COLUMNS_MAX) as f64 * PANEL_HEIGHT;
        body.push(format!(r#"<g transform="translate({left} {top})">"#));
        body.extend(plot(panel, labels));
        body.push("</g>".to_string());
    }
    let width = x.max(panels.len().min(COLUMNS_MAX) as f64 * PANEL_WIDTH);
    let height = HEADER_HEIGHT + panels.len().div_ceil(COLUMNS_MAX) as f64 * PANEL_HEIGHT;
    // The background keeps the text readable on a dark page.
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\" font-family=\"sans-serif\" font-size=\"12\" fill=\"#222222\">\n\
         <title>{title}</title>\n<rect width=\"100%\" height=\"100%\" fill=\"#ffffff\"/>\n{}\n</svg>\n",
        body.join("\n")
    )
}

fn plot(panel: &Panel, [x_label, y_label]: [&str; 2]) -> Vec<String> {
    let points = || panel.series.iter().flat_map(|series| &series.points);
    let (x_axis, y_axis) = (Axis::containing(points().map(|p| p.0)), Axis::containing(points().map(|p| p.1)));
    let (x_of, y_of) = (|x| x_axis.place(x, LEFT, RIGHT), |y| y_axis.place(y, BOTTOM, TOP));
    let centred = r#"text-anchor="middle""#;
    let rotated = r#"text-anchor="middle" transform="rotate(-90)""#;
    let mut elements = vec![
        text(LEFT, TOP - 12.0, r#"font-weight="bold""#, &panel.title),
        text((LEFT + RIGHT) / 2.0, BOTTOM + 38.0, centred, &format!("{x_label} (log scale)")),
        text(-(TOP + BOTTOM) / 2.0, 20.0, rotated, &format!("{y_label} (log scale)")),
    ];
    let grid = |path: String| format!(r##"<path d="{path}" stroke="#dddddd"/>"##);
    for tick in &x_axis.ticks {
        elements.push(grid(format!("M{:.1} {TOP}V{BOTTOM}", x_of(*tick))));
        elements.push(text(x_of(*tick), BOTTOM + 18.0, centred, &tick.to_string()));
    }
    for tick in &y_axis.ticks {
        elements.push(grid(format!("M{LEFT} {:.1}H{RIGHT}", y_of(*tick))));
        elements.push(text(LEFT - 8.0, y_of(*tick) + 4.0, r#"text-anchor="end""#, &tick.to_string()));
    }
    for series in &panel.series {
        let places: Vec<(f64, f64)> = series.points.iter().map(|(x, y)| (x_of(*x), y_of(*y))).collect();
        elements.push(line(series, &places));
        let circle =
            |(x, y)| format!(r#"<circle cx="{x:.1}" cy="{y:.1}" r="3.5" fill="{}"/>"#, series.colour);
        elements.extend(places.into_iter().map(circle));
    }
    elements
}

fn line(Series { colour, dashes, .. }: &Series, places: &[(f64, f64)]) -> String {
    let points = places.iter().map(|(x, y)| format!("{x:.1},{y:.1}")).collect::<Vec<_>>().join(" ");
    let style = format!(r#"fill="none" stroke="{colour}" stroke-width="2" stroke-dasharray="{dashes}""#);
    format!(r#"<polyline points="{points}" {style}/>"#)
}

fn text(x: f64, y: f64, attributes: &str, content: &str) -> String {
    format!(r#"<text x="{x:.1}" y="{y:.1}" {attributes}>{content}</text>"#)
}

#[cfg(test)]
#[path = "svg_test.rs"]
mod tests;
