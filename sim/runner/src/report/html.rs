//! The HTML report: one file with the page, its script and the run's data.
//!
//! Text from the run reaches the page only as JSON in which every `<` is escaped, and the script shows it
//! only as text nodes and on the canvas. The page's content security policy forbids all network access.

use super::recording::Found;
use super::{APPLICATION, Recording, causes, explain};
use serde::Serialize;
use serde_json::{Value, json};
use sim_harness::timeline::line::{HARNESS, Kind};
use std::collections::BTreeMap;

/// A page without its data.
struct Page {
    html: &'static str,
    style: &'static str,
    /// The script's modules, each after those that it imports.
    modules: &'static [&'static str],
}

const BROKERS_PAGE: Page = Page {
    html: include_str!("page/page.html"),
    style: include_str!("page/style.css"),
    modules: &[
        include_str!("page/run.js"),
        include_str!("page/view.js"),
        include_str!("page/tracks.js"),
        include_str!("page/chart.js"),
        include_str!("page/list.js"),
        include_str!("page/main.js"),
    ],
};

const APPLICATION_PAGE: Page = Page {
    html: include_str!("application/page.html"),
    style: include_str!("application/style.css"),
    modules: &[
        include_str!("application/data.js"),
        include_str!("application/summary.js"),
        include_str!("application/lanes.js"),
        include_str!("application/offsets.js"),
        include_str!("application/records.js"),
        include_str!("application/output.js"),
        include_str!("application/main.js"),
    ],
};

/// The violations of each checker that the page offers, each with its own causes.
const VIOLATIONS_PER_CHECKER_MAX: usize = 3;
/// JavaScript numbers are exact up to this. Larger offsets are sent as strings.
const EXACT_MAX: u64 = 1 << 53;

/// The events as one array for each field, which is compact and quick to parse. Strings and lists of strings
/// are indexes into tables, and -1 means none.
#[derive(Default, Serialize)]
struct Columns {
    at: Vec<u64>,
    lane: Vec<usize>,
    actor: Vec<usize>,
    kind: Vec<usize>,
    text: Vec<usize>,
    subjects: Vec<usize>,
    peers: Vec<usize>,
    /// The epoch of a change of leader, otherwise the end offset.
    value: Vec<Value>,
    error: Vec<u8>,
    /// The index of the request or call.
    request: Vec<i64>,
    /// Nanoseconds until a message was received.
    transit: Vec<i64>,
    /// Events between sending a message and receiving it.
    passed: Vec<usize>,
}

/// Gives each distinct item an index.
struct Table<T>(BTreeMap<T, usize>);

impl<T: Ord> Table<T> {
    fn new() -> Table<T> {
        Table(BTreeMap::new())
    }

    fn index(&mut self, item: T) -> usize {
        let next = self.0.len();
        *self.0.entry(item).or_insert(next)
    }

    fn into_items(self) -> Vec<T> {
        let mut items: Vec<(T, usize)> = self.0.into_iter().collect();
        items.sort_unstable_by_key(|(_, index)| *index);
        items.into_iter().map(|(item, _)| item).collect()
    }
}

#[derive(Serialize)]
struct Data<'a> {
    about: Value,
    violations: Vec<Value>,
    lanes: Vec<&'a str>,
    kinds: Vec<Kind>,
    strings: Vec<&'a str>,
    lists: Vec<&'a [String]>,
    events: Columns,
}

/// The page of a run. `replay` is the command that runs it again.
pub(crate) fn render(run: &Recording, replay: Option<&str>) -> String {
    BROKERS_PAGE.render(&json_element("data", &data(run, replay)))
}

/// The page for an application's developer, which has the page of the same run's brokers in a frame.
pub(crate) fn render_application(data: &Value, brokers: &str) -> String {
    APPLICATION_PAGE.render(&(json_element("data", data) + &json_element("brokers", &brokers)))
}

fn json_element(id: &str, data: &impl Serialize) -> String {
    let data = serde_json::to_string(data).expect("a report is plain data").replace('<', "\\u003c");
    format!("<script type=\"application/json\" id=\"{id}\">{data}</script>\n")
}

impl Page {
    fn render(&self, data: &str) -> String {
        let (head, rest) =
            self.html.split_once("<!-- style -->").expect("the page has a place for the style");
        let (body, tail) = rest.split_once("<!-- script -->").expect("the page has a place for the script");
        let (style, script) = (self.style, self.script());
        format!(
            "{head}<style>\n{style}</style>{body}{data}<script type=\"module\">\n{script}\n</script>{tail}"
        )
    }

    /// Joins the modules into one inline module, which needs no imports and exports.
    fn script(&self) -> String {
        let (mut script, mut in_import) = (Vec::new(), false);
        for line in self.modules.iter().flat_map(|module| module.lines()) {
            if in_import || line.starts_with("import ") {
                in_import = !line.ends_with(';');
            } else {
                script.push(line.strip_prefix("export ").unwrap_or(line));
            }
        }
        script.join("\n")
    }
}

fn data<'a>(run: &'a Recording, replay: Option<&str>) -> Data<'a> {
    let (mut lanes, mut kinds, mut strings, mut lists) =
        (Table::new(), Table::new(), Table::new(), Table::new());
    for machine in run.machines.iter().map(String::as_str).chain([HARNESS]) {
        lanes.index(machine);
    }
    let mut events = Columns::default();
    for (index, recorded) in run.events.iter().enumerate() {
        let event = &recorded.event;
        events.at.push(event.at);
        events.lane.push(lanes.index(run.machine_of(&event.actor)));
        events.actor.push(strings.index(event.actor.as_str()));
        events.kind.push(kinds.index(event.kind));
        events.text.push(strings.index(event.text.as_str()));
        events.subjects.push(lists.index(&event.subjects[..]));
        events.peers.push(lists.index(&event.peers[..]));
        let value = event.epoch.map(i64::from).or(event.offsets.map(|(_, end)| end)).unwrap_or(-1);
        events.value.push(if value.unsigned_abs() < EXACT_MAX {
            value.into()
        } else {
            value.to_string().into()
        });
        events.error.push(event.error.into());
        events.request.push(event.request.and_then(|number| run.index_of(number)).map_or(-1, |at| at as i64));
        events.transit.push(recorded.received.map_or(-1, |(at, _)| at.saturating_sub(event.at) as i64));
        let next = recorded.received.map_or(0, |(_, next)| run.index_from(next));
        events.passed.push(next.saturating_sub(index + 1));
    }
    let mut counts = BTreeMap::new();
    let offered = run.violations.iter().filter(|found| {
        let count = counts.entry(&found.violation.checker).or_insert(0);
        *count += 1;
        *count <= VIOLATIONS_PER_CHECKER_MAX
    });
    let about = json!({
        "name": run.scenario["name"],
        // A string, because a seed can exceed JavaScript's exact numbers.
        "seed": run.scenario["seed"].to_string(),
        "scenario": serde_json::to_string_pretty(&run.scenario).expect("a scenario is plain data"),
        "replay": replay,
        "finished": run.summary.is_some(),
        "omitted": run.omitted,
    });
    Data {
        about,
        violations: offered.map(|found| violation(run, found)).collect(),
        lanes: lanes.into_items(),
        kinds: kinds.into_items(),
        strings: strings.into_items(),
        lists: lists.into_items(),
        events,
    }
}

/// A violation with the events that led to it.
fn violation(run: &Recording, found: &Found) -> Value {
    let causes = causes::select(run, found);
    let reasons: Vec<_> = causes.events.iter().map(|(index, reason)| (index, reason.text())).collect();
    let what = found.violation.what.as_str();
    let (sentence, what) = match what.split_once('\n').unwrap_or((what, "")) {
        (first, rest) if found.violation.invariant == APPLICATION => (first.to_owned(), rest),
        _ => (explain::sentence(&found.violation), what),
    };
    json!({
        "invariant": found.violation.invariant,
        "checker": found.violation.checker,
        "what": what,
        "sentence": sentence,
        "index": found.index,
        "subjects": Vec::from_iter(causes.clues.subjects.iter().chain(&causes.clues.offsets_partitions)),
        "actors": causes.clues.actors,
        "causes": reasons,
    })
}
