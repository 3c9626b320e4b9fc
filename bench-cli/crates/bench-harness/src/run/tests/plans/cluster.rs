//! A cluster that is correct in every workload, because its nodes share one store.

use std::collections::BTreeMap;

use node::Time;
use serde_json::{Value as Json, json};

use crate::address::{Address, NodeId, Service};
use crate::json::Object;
use crate::network::Delivery;
use crate::payload::{Call, Payload, WorkloadReply};
use crate::run::{ProcessAction, Run};
use crate::schedule::Plan;
use crate::settings::{Settings, WorkloadKind, node_names};

impl Payload for Json {
    fn init(_node: NodeId, _names: &[String], msg_id: u64) -> Json {
        json!({"type": "init", "msg_id": msg_id})
    }

    fn request(call: &Call, msg_id: u64) -> Json {
        let mut body = Json::Object(call.fields.clone());
        (body["type"], body["msg_id"]) = (call.kind.into(), msg_id.into());
        body
    }

    fn in_reply_to(&self) -> Option<u64> {
        self["in_reply_to"].as_u64()
    }

    fn reply(self) -> WorkloadReply {
        match self["code"].as_i64() {
            None => WorkloadReply::Body(self.body()),
            code => WorkloadReply::Error {
                code,
                text: crate::edn::Value::Nil,
            },
        }
    }

    fn body(&self) -> Object {
        self.as_object().cloned().unwrap()
    }

    fn of_service(body: &Json) -> Json {
        body.clone()
    }
}

#[derive(Default)]
struct Store {
    values: BTreeMap<String, Json>,
    lists: BTreeMap<String, Vec<Json>>,
    sum: i64,
}

impl Store {
    fn answer(&mut self, workload: WorkloadKind, request: &Json) -> Json {
        use WorkloadKind::{Broadcast, GSet, LinKv};

        let key = request["key"].to_string().replace('"', "");
        let list = self.lists.entry(key.clone()).or_default();
        let kind = request["type"].as_str().unwrap();
        let mut reply = json!({"type": format!("{kind}_ok"), "in_reply_to": request["msg_id"]});
        match (kind, workload) {
            ("echo", _) => reply["echo"] = request["echo"].clone(),
            ("generate", _) => {
                self.sum += 1;
                reply["id"] = self.sum.into();
            }
            ("broadcast", _) => list.push(request["message"].clone()),
            ("add", GSet) => list.push(request["element"].clone()),
            ("add", _) => self.sum += request["delta"].as_i64().unwrap(),
            ("read", Broadcast) => reply["messages"] = json!(list),
            ("read", GSet) => reply["value"] = json!(list),
            ("read" | "cas", LinKv) if !self.values.contains_key(&key) => reply["code"] = 20.into(),
            ("read", LinKv) => reply["value"] = self.values[&key].clone(),
            ("read", _) => reply["value"] = self.sum.into(),
            ("cas", _) if self.values[&key] != request["from"] => reply["code"] = 22.into(),
            ("cas", _) => drop(self.values.insert(key, request["to"].clone())),
            ("write", _) => drop(self.values.insert(key, request["value"].clone())),
            ("txn", _) => {
                let steps = request["txn"].as_array().unwrap().iter().cloned();
                reply["txn"] = steps.map(|step| self.perform(step)).collect();
            }
            ("send", _) => {
                reply["offset"] = list.len().into();
                list.push(json!([list.len(), request["msg"]]));
            }
            ("poll", _) => {
                reply["msgs"] = json!({});
                for (key, offset) in request["offsets"].as_object().unwrap() {
                    let log = self.lists.entry(key.clone()).or_default();
                    reply["msgs"][key] = json!(log[offset.as_u64().unwrap() as usize..]);
                }
            }
            ("list_committed_offsets", _) => reply["offsets"] = json!({}),
            _ => {}
        }
        reply
    }

    /// Performs one step of a transaction.
    fn perform(&mut self, mut step: Json) -> Json {
        let value = self.values.entry(step[1].to_string()).or_default();
        match step[0].as_str().unwrap() {
            "r" => step[2] = value.clone(),
            "w" => *value = step[2].clone(),
            _ => {
                *value = value
                    .as_array()
                    .into_iter()
                    .flatten()
                    .chain([&step[2]])
                    .cloned()
                    .collect()
            }
        }
        step
    }
}

/// A finished run, with what its driver saw. Times are whole milliseconds.
pub(super) struct Cluster {
    pub(super) run: Run<Json>,
    /// The time, receiver and value of each delivered `gossip`.
    pub(super) gossip: Vec<(u64, u32, u64)>,
    /// The time of each reply from a service.
    pub(super) served: Vec<u64>,
    pub(super) actions: Vec<(u64, u32, ProcessAction)>,
    pub(super) clocks: Vec<(u64, u32, i64)>,
    pub(super) end: u64,
    store: Store,
    workload: WorkloadKind,
    processes: Vec<Process>,
}

#[derive(Clone, Default)]
struct Process {
    start: u32,
    outputs: u64,
    /// The unread input of a paused process.
    unread: Option<Vec<Delivery<Json>>>,
}

impl Cluster {
    /// Follows a plan. For each `broadcast`, a node sends `gossip` to the others and `ts` to `lin-tso`.
    pub(super) fn follow(settings: &Settings, plan: Plan) -> Cluster {
        let nodes = settings.node_count;
        let mut cluster = Cluster {
            run: Run::new(settings.clone(), node_names(nodes), 17),
            gossip: Vec::new(),
            served: Vec::new(),
            actions: Vec::new(),
            clocks: Vec::new(),
            end: 0,
            store: Store::default(),
            workload: settings.workload,
            processes: vec![Process::default(); nodes],
        };
        cluster.run.set_plan(plan);
        (0..nodes as u32).for_each(|node| cluster.run.handle_started(Time::ZERO, NodeId(node)));
        let mut now = Time::ZERO;
        while !cluster.run.is_over() {
            now = now.max(cluster.run.next_deadline());
            assert!(
                now < Time::NEVER,
                "a run that is not over waits for something"
            );
            cluster.step(now);
        }
        cluster
    }

    fn step(&mut self, now: Time) {
        self.end = now.as_nanos() / 1_000_000;
        self.run.handle_timeout(now);
        self.apply_actions(now);
        while self.run.poll_service(now).is_some() {}
        while let Some(delivery) = self.run.poll_delivery(now) {
            self.deliver(now, delivery);
        }
        self.apply_actions(now);
    }

    fn apply_actions(&mut self, now: Time) {
        while let Some((node, action)) = self.run.poll_process_action() {
            self.actions.push((self.end, node.0, action));
            let process = &mut self.processes[node.index()];
            match action {
                ProcessAction::Kill => {}
                ProcessAction::Start => {
                    *process = Process {
                        start: process.start + 1,
                        ..Process::default()
                    };
                    self.run.handle_started(now, node);
                }
                ProcessAction::Pause => process.unread = Some(Vec::new()),
                ProcessAction::Resume => {
                    process
                        .unread
                        .take()
                        .unwrap()
                        .into_iter()
                        .for_each(|delivery| self.deliver(now, delivery));
                }
            }
        }
        while let Some((node, offset)) = self.run.poll_clock_change() {
            self.clocks.push((self.end, node.0, offset));
        }
    }

    fn deliver(&mut self, now: Time, delivery: Delivery<Json>) {
        if let Some(unread) = &mut self.processes[delivery.dest.index()].unread {
            return unread.push(delivery);
        }
        let Delivery {
            src,
            dest: me,
            payload,
            ..
        } = delivery;
        match src {
            Address::Node(_) => {
                return self
                    .gossip
                    .push((self.end, me.0, payload["value"].as_u64().unwrap()));
            }
            Address::Service(_) => return self.served.push(self.end),
            Address::Client(_) => {}
        }
        let mut outputs = Vec::new();
        if payload["type"] == "broadcast" {
            let others = (0..self.processes.len() as u32)
                .map(NodeId)
                .filter(|other| *other != me);
            let is_odd = payload["message"].as_u64().unwrap() % 2 == 1;
            let gossip = json!({"type": "gossip", "value": payload["message"], "is_odd": is_odd});
            outputs.extend(others.map(|other| (Address::Node(other), gossip.clone())));
            outputs.push((Address::Service(Service::LinTso), json!({"type": "ts"})));
        }
        outputs.push((src, self.store.answer(self.workload, &payload)));
        for (dest, body) in outputs {
            self.run
                .handle_message(now, Address::Node(me), dest, body)
                .unwrap();
            let process = &mut self.processes[me.index()];
            process.outputs += 1;
            if self.run.crash_point(me, process.start) == Some(process.outputs) {
                return self.run.handle_killed(now, me);
            }
        }
    }
}
