//! The chart of latencies with fitted lines, which [`latency`](super::latency) and [`trade_off`](super::trade_off) share.

mod line;
mod panel;
mod scales;

pub(super) use self::panel::LatencyPanel;
pub(super) use self::scales::Scales;
