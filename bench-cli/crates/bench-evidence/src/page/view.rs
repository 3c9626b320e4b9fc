//! The elements of the message diagram. `view.js` and `draw.js` find them by their ids.

use maud::{Html, html};

const TITLE: &str = "Messages over time";

/// Renders the toolbar, the empty canvases, the side panel and the legend.
pub(super) fn section() -> Html {
    let icon_button = |id: &str, icon: &str, label: &str, key: &str| {
        html! { button id=(id) type="button" title={ (label) " (" (key) ")" } aria-label=(label) { (icon) } }
    };
    html! {
        section id="run" aria-label=(TITLE) {
            noscript { p { "Drawing the messages needs JavaScript." } }
            div id="tools" role="toolbar" aria-label=(TITLE) {
                span {
                    button id="play" type="button" title="Play or stop (space)" { "▶ Play" }
                    (icon_button("back", "◀", "Previous event", "←"))
                    (icon_button("next", "▶", "Next event", "→"))
                }
                output id="clock" aria-live="off" {}
                span {
                    (icon_button("out", "−", "Zoom out", "−"))
                    (icon_button("in", "+", "Zoom in", "+"))
                }
                label {
                    "Follow "
                    input id="follow" type="search" placeholder="17, or key and value" autocomplete="off"
                        spellcheck="false" title="Search (/)";
                }
                output id="found" {}
            }
            div id="stage" {
                div id="scroll" tabindex="0" role="region" aria-label=(TITLE) {
                    canvas id="view" {}
                    div id="length" {}
                }
                canvas id="map" title="The whole run" {}
                div id="side" {
                    div id="message" aria-live="polite" {
                        p class="note screen" { "Click a message to read it." }
                    }
                    div id="logs" hidden { strong { "Latest lines on stderr" } pre {} }
                    div class="wide" {
                        table {
                            caption { "Latest reply of each node" }
                            tbody id="answers" {}
                        }
                    }
                }
            }
            p class="note" {
                span id="axis" { "Time runs down." } " "
                b class="nodes" { "Between nodes" } ", "
                b class="services" { "with services" } ", "
                b class="clients" { "with clients" } ", "
                b class="lost" { "✕ lost" } ", "
                b class="logs" { "▪ stderr" } ". Bars are operations. "
                span class="screen" {
                    "Keys: space plays, ← and → step, ↑ and ↓ scroll, + and − zoom, / searches, "
                    "Esc shows everything."
                }
            }
        }
    }
}
