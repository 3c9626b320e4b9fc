use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

const TIMEOUT: Duration = Duration::from_millis(100);
const RECEIVERS: [&str; 5] = ["n0", "n1", "n2", "c1", "lin-kv"];

/// Returns the batcher of a node in a cluster of n0, n1 and n2.
fn initialised() -> Batcher {
    let init = line(
        "c0",
        "n0",
        r#"{"type":"init","node_id":"n0","node_ids":["n0","n1","n2"]}"#,
    );
    let mut batcher = Batcher::new(TIMEOUT);
    batcher.handle_input(init.as_bytes());
    assert_eq!(take(&mut batcher.to_node), init);
    batcher
}

fn line(src: &str, dest: &str, body: &str) -> String {
    format!("{{\"src\":\"{src}\",\"dest\":\"{dest}\",\"body\":{body}}}\n")
}

fn take(bytes: &mut Vec<u8>) -> String {
    String::from_utf8(std::mem::take(bytes)).unwrap()
}

/// A message that has arrived: when, and its body.
type Arrivals = BTreeMap<String, Vec<(Duration, String)>>;

/// Passes what `sender` has sent through the batcher of its receiver, and returns the receivers of the lines.
fn deliver(sender: &mut Batcher, now: Duration, arrivals: &mut Arrivals) -> Vec<String> {
    let mut receivers = Vec::new();
    for sent in take(&mut sender.to_network).split_inclusive('\n') {
        let mut receiver = initialised();
        receiver.handle_input(sent.as_bytes());
        receivers.push(Envelope::parse(sent.as_bytes()).unwrap().dest.into_owned());
        for delivered in take(&mut receiver.to_node).lines() {
            let Envelope {
                src, dest, body, ..
            } = Envelope::parse(delivered.as_bytes()).unwrap();
            assert_eq!(src, "n0");
            arrivals
                .entry(dest.into_owned())
                .or_default()
                .push((now, body.get().to_owned()));
        }
    }
    receivers
}

fn body() -> impl Strategy<Value = String> {
    prop_oneof![
        any::<u128>().prop_map(|number| format!(r#"{{"type":"broadcast","message":{number}}}"#)),
        Just(r#"{ "b" : 1.50e0, "a":"\u00e9\n é", "a":null }"#.to_owned()),
        Just(r#"{"type":"batcher_batch","bodies":[{"looks":"like a batch"}]}"#.to_owned()),
        Just("{}".to_owned()),
    ]
}

proptest! {
    #![proptest_config(crate::props::config(200))]

    /// Each message is a pause in ms, a receiver, a body, and the size of the pieces in which it is written.
    #[test]
    fn each_link_keeps_its_order_and_its_bytes_with_one_message_for_each_tick(
        messages in prop::collection::vec((0..70_u64, 0..RECEIVERS.len(), body(), 1..200_usize), 0..60),
    ) {
        let mut batcher = initialised();
        let mut sent = Arrivals::new();
        let mut arrived = Arrivals::new();
        let mut now = Duration::ZERO;
        let last = (1000, 3, "{}".to_owned(), 200);
        for (pause, receiver, body, piece) in messages.into_iter().chain([last]) {
            now += Duration::from_millis(pause);
            if let Some(tick) = batcher.deadline().filter(|tick| *tick <= now) {
                batcher.handle_time(tick);
                let receivers = deliver(&mut batcher, tick, &mut arrived);
                prop_assert!(receivers.is_sorted_by(|first, second| first < second), "{receivers:?}");
            }
            let dest = RECEIVERS[receiver];
            for bytes in line("n0", dest, &body).as_bytes().chunks(piece) {
                batcher.handle_output(now, bytes);
            }
            deliver(&mut batcher, now, &mut arrived);
            let next_tick = Duration::from_millis((now.as_millis() as u64 / 100 + 1) * 100);
            let due = if ["n1", "n2"].contains(&dest) { next_tick } else { now };
            sent.entry(dest.to_owned()).or_default().push((due, body));
        }
        prop_assert_eq!(arrived, sent);
        prop_assert_eq!(batcher.deadline(), None);
    }
}

#[test]
fn a_doubtful_line_follows_the_held_messages_as_it_is() {
    let held = line("n0", "n1", "{}");
    let batch = line("n0", "n1", r#"{"type":"batcher_batch","bodies":[{}]}"#);
    let doubtful = [
        "starting\n".to_owned(),
        "\n".to_owned(),
        "[\"n0\",\"n1\",{}]\n".to_owned(),
        line("n0", "n1", "7"),
        line("n0", "n1", "{},\"extra\":1"),
        line("n0", "n1", "{\r}"),
        held.replace('\n', "") + &held,
    ];
    for text in doubtful {
        let mut batcher = initialised();
        batcher.handle_output(Duration::ZERO, format!("{held}{text}").as_bytes());
        assert_eq!(take(&mut batcher.to_network), format!("{batch}{text}"));
    }
}

#[test]
fn a_flood_and_an_endless_line_are_passed_on_before_the_tick() {
    let message = line("n0", "n1", &format!(r#"{{"text":"{}"}}"#, "x".repeat(1000)));
    for piece in [message, "x".repeat(1000)] {
        let mut batcher = initialised();
        for _ in 0..5000 {
            batcher.handle_output(Duration::ZERO, piece.as_bytes());
            assert!(
                batcher.held_bytes <= MAX_HELD_BYTES
                    && batcher.unfinished_output.len() <= MAX_LINE_BYTES
            );
        }
        assert!(batcher.to_network.len() > 4_000_000);
    }
}

#[test]
fn the_rest_of_a_released_line_is_not_taken_for_a_message() {
    let message = line("n0", "n1", "{}");
    let mut batcher = initialised();
    batcher.handle_output(Duration::ZERO, b"log: ");
    batcher.release_output();
    batcher.handle_output(Duration::ZERO, message.repeat(2).as_bytes());
    assert_eq!(take(&mut batcher.to_network), format!("log: {message}"));
    assert_eq!(batcher.deadline(), Some(TIMEOUT));
}

#[test]
fn without_a_timeout_a_batch_is_due_at_once() {
    let now = Duration::from_millis(7);
    assert_eq!(Batcher::new(Duration::ZERO).tick_after(now), now);
}
