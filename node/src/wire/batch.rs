//! The JSON form of a [`LinkMessage`].
//!
//! Field names would take more bytes than the values of a typical batch. So the numbers that nearly every
//! message has are one array, [`Counters`]. Rare fields keep their names, and are omitted at their default.
//!
//! ```text
//! {"type":"batch","seq":[12,40,1764230000123,-3,10500,485000],"values":[7,8]}
//! {"type":"batch","seq":[12,40,1764230000123,-3,null],"header":{"ack_requested":true}}
//! ```

use std::mem::take;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::link::{Header, Incarnation, is_default};
use crate::message::{Announcement, Batch, LinkMessage};

#[derive(Deserialize, Serialize)]
struct Body {
    /// Named after its first element. bench-cli does not search a field of this name for broadcast values.
    seq: Counters,
    #[serde(default, skip_serializing_if = "is_default")]
    header: Header,
    #[serde(default, skip_serializing_if = "is_default")]
    values: Batch,
    #[serde(default, skip_serializing_if = "is_default")]
    aimed: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    hub_unreachable: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    announcement: Announcement,
}

#[derive(Deserialize, Serialize)]
struct Counters(
    /// [`Header::seq`].
    u64,
    /// [`Header::ack`].
    u64,
    /// [`Header::from`].
    u64,
    /// [`Header::to`] minus [`Header::from`], wrapping. Both are start times, so the difference is short.
    Option<i64>,
    /// [`Header::ack_delay`] in microseconds.
    Option<u64>,
    /// [`Announcement::next_flush`] in microseconds.
    #[serde(default, skip_serializing_if = "is_default")]
    Option<u64>,
);

impl From<&LinkMessage> for Body {
    fn from(message: &LinkMessage) -> Body {
        let micros = |duration: Duration| u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let (mut header, mut announcement) = (message.header.clone(), message.announcement());
        let Incarnation(from) = take(&mut header.from);
        let counters = Counters(
            take(&mut header.seq),
            take(&mut header.ack),
            from,
            header
                .to
                .take()
                .map(|Incarnation(to)| to.wrapping_sub(from).cast_signed()),
            header.ack_delay.take().map(micros),
            announcement.next_flush.take().map(micros),
        );
        Body {
            seq: counters,
            header,
            values: message.values.clone(),
            aimed: message.aimed,
            hub_unreachable: message.hub_unreachable,
            announcement,
        }
    }
}

impl From<Body> for LinkMessage {
    fn from(body: Body) -> LinkMessage {
        let Body {
            seq: Counters(seq, ack, from, to, ack_delay, next_flush),
            header,
            values,
            aimed,
            hub_unreachable,
            mut announcement,
        } = body;
        let header = Header {
            seq,
            ack,
            from: Incarnation(from),
            to: to.map(|difference| Incarnation(from.wrapping_add_signed(difference))),
            ack_delay: ack_delay.map(Duration::from_micros),
            ..header
        };
        announcement.next_flush = next_flush.map(Duration::from_micros);
        let announcement = (!is_default(&announcement)).then(|| Box::new(announcement));
        LinkMessage {
            header,
            values,
            aimed,
            hub_unreachable,
            announcement,
        }
    }
}

impl Serialize for LinkMessage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Body::from(self).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for LinkMessage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<LinkMessage, D::Error> {
        Body::deserialize(deserializer).map(LinkMessage::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::PeerMessage;
    use crate::wire::peer_body;

    fn parse(body: &str) -> LinkMessage {
        serde_json::from_str(body).unwrap()
    }

    fn encode(message: &LinkMessage) -> String {
        peer_body(&PeerMessage::Link(Box::new(message.clone())))
    }

    #[test]
    fn the_usual_numbers_travel_in_one_array() {
        let body = r#"{"type":"batch","seq":[12,40,1764230000123,-3,10500,485000],"values":[7,8]}"#;
        let message = parse(body);
        let header = Header {
            seq: 12,
            ack: 40,
            from: Incarnation(1_764_230_000_123),
            to: Some(Incarnation(1_764_230_000_120)),
            ack_delay: Some(Duration::from_micros(10_500)),
            ..Header::default()
        };
        assert_eq!(message.header, header);
        assert_eq!(
            message.announcement().next_flush,
            Some(Duration::from_millis(485))
        );
        assert_eq!(encode(&message), body);
    }

    #[test]
    fn rare_fields_keep_their_names() {
        let probe = r#"{"type":"batch","seq":[12,40,5,null,null],"header":{"ack_requested":true}}"#;
        let header = Header {
            seq: 12,
            ack: 40,
            from: Incarnation(5),
            ack_requested: true,
            ..Header::default()
        };
        assert_eq!(
            parse(probe),
            LinkMessage {
                header,
                ..LinkMessage::default()
            }
        );
        assert_eq!(encode(&parse(probe)), probe);
    }

    #[test]
    fn incarnations_are_exact_however_far_apart() {
        let incarnations = [0, 1, 1_764_230_000_123, 1 << 63, u64::MAX].map(Incarnation);
        for from in incarnations {
            for to in incarnations {
                let header = Header {
                    from,
                    to: Some(to),
                    ..Header::default()
                };
                let message = LinkMessage {
                    header,
                    ..LinkMessage::default()
                };
                assert_eq!(parse(&encode(&message)), message);
            }
        }
    }
}
