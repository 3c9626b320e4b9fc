//! The event loop that connects the nodes to the harness, with a batcher in between if the run has one.

use std::collections::BTreeMap;
use std::time::Duration;

use bench_evidence::measure::budget::MessageCount;
use bench_evidence::store::journal::Journal;
use bench_evidence::wire::message::Body;
use bench_harness::address::{Address, NodeId};
use bench_harness::history::History;
use bench_harness::launch;
use bench_harness::network::Delivery;
use bench_harness::network::counts::MessageCounts;
use bench_harness::run::{Run, RunPhase};
use bench_harness::schedule::Plan;
use bench_harness::settings::{Settings, node_names};
use node::Time;

use crate::design::Design;
use crate::member::Member;

#[derive(Clone, Copy, Debug)]
pub struct Timers {
    pub own: Option<Duration>,
    pub batcher: Option<Duration>,
}

/// What a runner would have stored.
pub struct Recording {
    pub history: History,
    pub journal: Journal,
    pub counts: MessageCounts,
    /// Present if the run had a budget.
    pub message_count: Option<MessageCount>,
}

struct Process {
    id: NodeId,
    launch: Time,
    member: Member,
    /// The bodies that its batcher holds for each peer.
    held: BTreeMap<NodeId, Vec<String>>,
    next_batch: Time,
}

struct Network {
    run: Run<Body>,
    journal: Journal,
    now: Time,
}

/// What a sweep has put into a run's directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Files {
    /// The messages at which the run ends.
    pub budget: Option<u64>,
    pub plan: Option<String>,
}

/// Makes one run. `whole` is the time limit of a run that is not short.
pub fn run(
    design: Design,
    timers: Timers,
    settings: &Settings,
    whole: Duration,
    seed: u64,
    Files { budget, plan }: Files,
) -> Recording {
    let whole = Settings {
        time_limit: whole,
        ..settings.clone()
    };
    let mut processes = Vec::new();
    for (after, id) in launch::schedule(settings.node_count, seed) {
        let launch = Time::ZERO + after;
        let next_batch = timers
            .batcher
            .map_or(Time::NEVER, |timeout| launch + timeout);
        processes.push(Process {
            id,
            launch,
            member: Member::new(design, id, timers.own, &whole),
            held: BTreeMap::new(),
            next_batch,
        });
    }
    processes.sort_by_key(|process| process.id);
    let names = node_names(settings.node_count);
    let mut run = Run::new(settings.clone(), names.clone(), seed);
    if let Some(plan) = plan {
        run.set_plan(
            Plan::from_text(&plan, &names, settings).expect("a sweep writes a valid plan"),
        );
    }
    let mut network = Network {
        run,
        journal: Journal::default(),
        now: Time::ZERO,
    };
    let mut message_count = MessageCount::default();
    while !network.run.is_over() && network.is_within(budget, &mut message_count) {
        network.step(&mut processes, timers.batcher);
    }
    let Network {
        mut run,
        mut journal,
        now,
    } = network;
    journal.complete(&mut run, now, Body::into_text);
    Recording {
        counts: run.message_counts(),
        history: run.into_history(),
        journal,
        message_count: budget.and(Some(message_count)),
    }
}

impl Network {
    fn is_within(&self, budget: Option<u64>, message_count: &mut MessageCount) -> bool {
        let messages = self.run.message_counts().servers.sent;
        message_count
            .update(
                messages,
                self.now.saturating_since(Time::ZERO),
                *self.run.phase() != RunPhase::Main,
                budget,
            )
            .is_ok()
    }

    fn step(&mut self, processes: &mut [Process], batcher: Option<Duration>) {
        let next = processes
            .iter()
            .map(Process::next_deadline)
            .fold(self.run.next_deadline(), Time::min);
        self.now = self.now.max(next);
        self.run.handle_timeout(self.now);
        while let Some(Delivery {
            src,
            dest,
            payload,
            sent,
            ..
        }) = self.run.poll_delivery(self.now)
        {
            let text = payload.into_text();
            for body in node::batcher::format::bodies(&text).unwrap_or_else(|| vec![&text]) {
                let message = serde_json::from_str(body).expect("a message of broadcast");
                processes[dest.index()]
                    .member
                    .handle_message(self.now, src, message);
            }
            self.journal
                .deliver((src, Address::Node(dest)), (sent, self.now), text, None);
        }
        for process in processes {
            process.advance(self, batcher);
        }
    }

    fn send(&mut self, src: NodeId, dest: Address, body: &str) {
        if let Address::Client(_) = dest {
            self.journal.deliver(
                (Address::Node(src), dest),
                (self.now, self.now),
                body.into(),
                None,
            );
        }
        // A client that has timed out takes no reply.
        let _ = self
            .run
            .handle_message(self.now, Address::Node(src), dest, body.into());
    }
}

impl Process {
    fn next_deadline(&self) -> Time {
        self.launch
            .min(self.next_batch)
            .min(self.member.next_deadline())
    }

    fn advance(&mut self, network: &mut Network, batcher: Option<Duration>) {
        if self.launch <= network.now {
            self.launch = Time::NEVER;
            network.run.handle_started(network.now, self.id);
        }
        self.member.handle_timeout(network.now);
        for (dest, message) in self.member.outbox.drain(..) {
            let body = serde_json::to_string(&message).expect("a message is JSON");
            match dest {
                Address::Node(peer) if batcher.is_some() && peer != self.id => {
                    self.held.entry(peer).or_default().push(body)
                }
                _ => network.send(self.id, dest, &body),
            }
        }
        if let Some(timeout) = batcher
            && self.next_batch <= network.now
        {
            self.next_batch = network.now + timeout;
            for (peer, bodies) in std::mem::take(&mut self.held) {
                let batch = format!(
                    r#"{{"type":"batcher_batch","bodies":[{}]}}"#,
                    bodies.join(",")
                );
                network.send(self.id, Address::Node(peer), &batch);
            }
        }
    }
}
