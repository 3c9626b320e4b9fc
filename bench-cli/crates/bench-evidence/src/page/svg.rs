//! `messages.svg`: a static diagram, with one row per message, of the part of the run that `run.html` shows
//! first.

use bench_harness::network::Loss;
use maud::{Html, html};

use super::data::{Scene, ShownMessage};
use crate::explain::search::mentions_all;

const MAX_ROWS: usize = 60;
/// How many messages before and after the diagram's starting time are searched for the highlighted values.
const MAX_SEARCHED: usize = 2000;
const MAX_LABEL_CHARS: usize = 70;
/// The left margin. This and the next three constants are in pixels; `CHAR` is the width of one character.
const LEFT: usize = 120;
const TOP: usize = 80;
const ROW: usize = 26;
const CHAR: usize = 7;

/// Selects the messages to draw from those around the diagram's starting time. If there are too many, prefers
/// those that are highlighted.
fn rows<'a>(scene: &'a Scene<'a>) -> Vec<&'a ShownMessage<'a>> {
    let window = scene.window(2 * MAX_SEARCHED);
    let near = &scene.messages[window.clone()];
    let is_followed = |message: &ShownMessage<'_>| {
        !scene.follow.is_empty() && mentions_all(&message.body, &scene.follow, &scene.counters)
    };
    let is_relevant = |(index, message): &(usize, &ShownMessage<'_>)| {
        near.len() <= MAX_ROWS || scene.named.contains(index) || is_followed(message)
    };
    let relevant = window.zip(near).filter(is_relevant);
    let mut rows: Vec<_> = relevant.map(|(_, message)| message).collect();
    if rows.len() < 2 {
        rows = near.iter().collect();
    }
    let first = rows
        .partition_point(|message| message.sent < scene.at)
        .saturating_sub(MAX_ROWS / 4);
    let first = first.min(rows.len().saturating_sub(MAX_ROWS));
    rows.into_iter().skip(first).take(MAX_ROWS).collect()
}

/// Shortens a text, and replaces the characters that XML forbids.
fn label(text: &str) -> String {
    let is_forbidden = |it: char| it.is_control() || matches!(it, '\u{fffe}' | '\u{ffff}');
    let shown = text
        .chars()
        .take(MAX_LABEL_CHARS)
        .map(|it| if is_forbidden(it) { ' ' } else { it });
    shown
        .chain(text.chars().nth(MAX_LABEL_CHARS).map(|_| '…'))
        .collect()
}

pub(super) fn diagram(scene: &Scene<'_>) -> Html {
    let rows = rows(scene);
    let mut lanes: Vec<usize> = rows
        .iter()
        .flat_map(|message| [message.from, message.to])
        .collect();
    lanes.sort_unstable();
    lanes.dedup();
    let step = (800 / lanes.len().max(1)).max(64);
    let x = |lane: usize| LEFT + step * lanes.partition_point(|other| *other < lane);
    let width = LEFT + (step * lanes.len()).max(800);
    let height = TOP + ROW * rows.len();
    html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(width) height=(height)
            viewBox={ "0 0 " (width) " " (height) } font-family="monospace" font-size="11" {
            rect width=(width) height=(height) fill="white" {}
            a href=(super::FILE) {
                text x="10" y="20" fill="#005a92" {
                    (rows.len()) " of " (scene.messages.len()) " messages, in the order sent. See also " (super::FILE)
                }
            }
            @for &lane in &lanes {
                text x=(x(lane)) y="46" text-anchor="middle" font-weight="bold" { (label(scene.lane_name(lane))) }
                path d={ "M" (x(lane)) " 52V" (height) } stroke="#ccc" {}
            }
            @for (row, message) in rows.iter().enumerate() {
                @let (from, to, y) = (x(message.from), x(message.to), TOP + ROW * row);
                @let is_lost = message.lost.is_some_and(|why| why != Loss::Ended);
                @let colour = if is_lost { "#c22a2a" } else { "#2f6db3" };
                @let text = label(&message.body);
                @let back = if from < to { -7 } else { 7 };
                @let left = (from.min(to) + 10).min(width - CHAR * text.chars().count());
                text x="10" y=(y + 4) fill="#555" { (format!("{:.3} s", message.sent as f64 / 1e9)) }
                path stroke=(colour) fill="none" d={
                    "M" (from) " " (y) "H" (to)
                    @if is_lost { "m-4 -4l8 8m0 -8l-8 8" } @else { "l" (back) " -4m0 8L" (to) " " (y) }
                } {}
                text x=(left) y=(y - 6) fill=(colour) { (text) }
            }
        }
    }
}
