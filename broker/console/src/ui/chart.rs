//! Line charts of values over time.
//!
//! The lines are an SVG that stretches to its card. The labels are HTML, so they keep their size on a phone.

use super::format;
use askama::Template;
use std::fmt::{Display, Write};

/// The size of the SVG's coordinate system.
const WIDTH: f64 = 1000.0;
const HEIGHT: f64 = 200.0;
/// The intervals between the labels of each axis.
const INTERVALS: u8 = 4;
/// A line is interrupted where two points are this many times further apart than is usual in its series.
const GAP_FACTOR: i64 = 3;

/// The unit of a chart's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Count,
    PerSecond,
    Bytes,
    BytesPerSecond,
    Millis,
}

impl Unit {
    pub fn format(self, value: f64) -> String {
        match self {
            Unit::Count => format::scaled(value, 1000.0, &["", "k", "M", "G", "T"]),
            Unit::PerSecond => Unit::Count.format(value) + "/s",
            Unit::Bytes => format::scaled(value, 1024.0, &[" B", " KiB", " MiB", " GiB", " TiB"]),
            Unit::BytesPerSecond => Unit::Bytes.format(value) + "/s",
            Unit::Millis => format::scaled(value, 1000.0, &[" ms", " s"]),
        }
    }

    /// The least round distance between two labels at which the axis reaches `peak`.
    fn step(self, peak: f64) -> f64 {
        let least = (peak / f64::from(INTERVALS)).max(if self == Unit::Millis { 0.1 } else { 1.0 });
        let magnitude = match self {
            Unit::Bytes | Unit::BytesPerSecond => return least.log2().ceil().exp2(),
            Unit::Count | Unit::PerSecond | Unit::Millis => 10f64.powf(least.log10().floor()),
        };
        let mut steps = [1.0, 2.0, 3.0, 5.0].into_iter().map(|factor| factor * magnitude);
        steps.find(|step| *step >= least).unwrap_or(10.0 * magnitude)
    }
}

struct Series {
    name: String,
    /// Milliseconds since the Unix epoch and values, in the order of time.
    points: Vec<(i64, f64)>,
}

/// A card with a chart, whose legend has the latest values.
#[derive(Template)]
#[template(path = "ui/chart.html")]
pub(crate) struct Chart {
    title: String,
    unit: Unit,
    from_ms: i64,
    to_ms: i64,
    series: Vec<Series>,
}

/// A series as the template draws it.
struct Line<'a> {
    name: &'a str,
    latest: String,
    peak: String,
    /// The SVG paths of the line and of the area below it.
    stroke: String,
    area: String,
    /// JSON for the script that shows the values under the pointer: the position from 0 to 1, time and text.
    readings: String,
}

impl Chart {
    pub fn new(title: impl Display, unit: Unit, from_ms: i64, to_ms: i64) -> Chart {
        Chart { title: title.to_string(), unit, from_ms, to_ms: to_ms.max(from_ms + 1), series: Vec::new() }
    }

    /// Adds a line. The chart omits points that are outside its time range, negative or not finite.
    pub fn series(mut self, name: impl Display, mut points: Vec<(i64, f64)>) -> Chart {
        let range = self.from_ms..=self.to_ms;
        points.retain(|(at, value)| range.contains(at) && value.is_finite() && *value >= 0.0);
        points.sort_by_key(|point| point.0);
        self.series.push(Series { name: name.to_string(), points });
        self
    }

    fn is_empty(&self) -> bool {
        self.series.iter().all(|series| series.points.is_empty())
    }

    fn step(&self) -> f64 {
        self.unit.step(self.series.iter().map(Series::peak).fold(0.0, f64::max))
    }

    /// The SVG path of the horizontal lines at the labels.
    fn rules(&self) -> String {
        let rule = |index| format!("M0,{}H{WIDTH}", HEIGHT * f64::from(index) / f64::from(INTERVALS));
        (0..=INTERVALS).map(rule).collect()
    }

    /// The labels of the values, from the top.
    fn value_labels(&self) -> Vec<String> {
        let step = self.step();
        (0..=INTERVALS).rev().map(|index| self.unit.format(step * f64::from(index))).collect()
    }

    fn time_labels(&self) -> Vec<String> {
        let interval = (self.to_ms - self.from_ms) / i64::from(INTERVALS);
        let label = |index| {
            let at = format::date_time((self.from_ms + interval * i64::from(index)).into());
            let (hour, minute, second) = at.map(|at| at.to_hms()).unwrap_or_default();
            let seconds = if interval < 60_000 { format!(":{second:02}") } else { String::new() };
            format!("{hour:02}:{minute:02}{seconds}{}", if index == INTERVALS { " UTC" } else { "" })
        };
        (0..=INTERVALS).map(label).collect()
    }

    fn lines(&self) -> Vec<Line<'_>> {
        let top = self.step() * f64::from(INTERVALS);
        self.series.iter().map(|series| self.line(series, top)).collect()
    }

    fn line<'a>(&self, series: &'a Series, top: f64) -> Line<'a> {
        let position = |at: i64| (at - self.from_ms) as f64 / (self.to_ms - self.from_ms) as f64;
        let (mut stroke, mut area) = (String::new(), String::new());
        for run in series.runs() {
            let mut path = String::new();
            for (at, value) in run {
                let (x, y) = (position(*at) * WIDTH, (1.0 - value / top) * HEIGHT);
                write!(path, " {x:.1},{y:.1}").expect("a string accepts any text");
            }
            // `h0` draws a run of one point as a dot.
            stroke += &format!("M{path}h0");
            area += &format!("M{:.1},{HEIGHT}{path}V{HEIGHT}z", position(run[0].0) * WIDTH);
        }
        let reading =
            |&(at, value): &(i64, f64)| ((position(at) * 1e4).round() / 1e4, at, self.unit.format(value));
        let readings: Vec<_> = series.points.iter().map(reading).collect();
        Line {
            name: &series.name,
            latest: series.points.last().map_or_else(|| "–".to_owned(), |point| self.unit.format(point.1)),
            peak: self.unit.format(series.peak()),
            stroke,
            area,
            readings: serde_json::to_string(&readings).expect("numbers and strings serialize to JSON"),
        }
    }
}

impl Series {
    fn peak(&self) -> f64 {
        self.points.iter().map(|point| point.1).fold(0.0, f64::max)
    }

    /// The points, divided where samples are missing.
    fn runs(&self) -> impl Iterator<Item = &[(i64, f64)]> {
        let mut distances: Vec<i64> = self.points.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
        distances.sort_unstable();
        let usual = distances.get(distances.len() / 2).copied().unwrap_or_default();
        self.points.chunk_by(move |earlier, later| later.0 - earlier.0 <= usual.saturating_mul(GAP_FACTOR))
    }
}
