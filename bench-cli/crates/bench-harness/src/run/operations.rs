//! Invokes and completes client operations, and moves the run from one phase to the next.

use node::Time;

use super::clients::Owner;
use super::faults::Effect;
use super::{Run, RunPhase};
use crate::address::{ClientId, NodeId};
use crate::edn::Value;
use crate::generator::Due;
use crate::history::{
    Element, Invocation, MalformedReply, Op, OpType, OpValue, OperationError, Process, TIMED_OUT,
};
use crate::json;
use crate::payload::{Call, Payload, WorkloadReply, error_meaning, short};
use crate::workload::{Caller, ErrorPolicy, FinalTurn, Step, Threads, Turn};

/// A Jepsen client thread. It performs one operation at a time, always on the same node.
#[derive(Debug)]
pub(super) struct Thread {
    node: NodeId,
    process: u32,
    /// The thread's current client, with the number of the Jepsen process for which it was opened.
    client: Option<(ClientId, u32)>,
    /// The history index of the pending operation's invocation.
    pending: Option<u32>,
    /// The last request that the thread sent.
    request: Option<Call>,
    /// The number of final operations that the thread has invoked.
    final_invoked: usize,
    /// The thread's place in the order in which the threads start their final operations.
    final_rank: usize,
    /// The thread's next final operation, with the time at which it is due.
    next_final: Option<(Time, Invocation)>,
}

impl Thread {
    /// Creates thread `number`, which talks to node `number % nodes`.
    pub(super) fn new(number: usize, nodes: usize) -> Thread {
        Thread {
            node: NodeId((number % nodes) as u32),
            process: number as u32,
            client: None,
            pending: None,
            request: None,
            final_invoked: 0,
            final_rank: 0,
            next_final: None,
        }
    }

    pub(super) fn node(&self) -> NodeId {
        self.node
    }

    pub(super) fn is_free(&self) -> bool {
        self.pending.is_none()
    }

    pub(super) fn client(&self) -> Option<ClientId> {
        self.client.map(|(client, _)| client)
    }
}

impl Threads for Vec<Thread> {
    fn count(&self) -> usize {
        self.len()
    }

    fn process(&self, thread: usize) -> u32 {
        self[thread].process
    }

    fn is_free(&self, thread: usize) -> bool {
        self[thread].is_free()
    }
}

impl<P: Payload> Run<P> {
    /// Performs all work that is due, passing through as many phases as possible.
    pub(super) fn advance(&mut self, now: Time) {
        while let Some(next) = self.work(now) {
            self.phase = next;
        }
    }

    /// Performs the current phase's due work. Returns the next phase if this one is over.
    fn work(&mut self, now: Time) -> Option<RunPhase> {
        self.wake = Time::NEVER;
        match self.phase {
            RunPhase::Init(_) | RunPhase::SetUp(_) | RunPhase::Failed(_) => None,
            RunPhase::Done => {
                self.repeat_unanswered(now);
                None
            }
            RunPhase::Main if self.progress.lists_operations() => {
                self.operate_planned(now).then_some(RunPhase::Draining)
            }
            RunPhase::Main => self.operate(now).then_some(RunPhase::Draining),
            RunPhase::Draining => {
                if self.free_threads < self.threads.len()
                    || self.has_pending_faults()
                    || self.must_sleep(now)
                {
                    return None;
                }
                if self
                    .workload
                    .last(FinalTurn::default(), &mut self.generator.rng)
                    .is_none()
                {
                    return Some(RunPhase::Done);
                }
                self.end_faults(now)
                    .then(|| RunPhase::Recovery(now + self.settings.recovery))
            }
            RunPhase::Recovery(until) if now < until => {
                self.wake = until;
                None
            }
            RunPhase::Recovery(since) => {
                let mut order: Vec<usize> = (0..self.threads.len()).collect();
                self.generator.nemesis_rng.shuffle(&mut order);
                for (rank, &thread) in order.iter().enumerate() {
                    self.threads[thread].final_rank = rank;
                }
                self.awaiting_final = order;
                Some(RunPhase::Final { since })
            }
            RunPhase::Final { since } => self.operate_final(now, since).then_some(RunPhase::Done),
        }
    }

    /// Returns whether the run has no more operations to generate but has not reached its time limit yet. If
    /// so, also schedules a wake-up at the time limit.
    fn must_sleep(&mut self, now: Time) -> bool {
        if self.generator.has_operations() {
            return false;
        }
        let end = self.generator.start_limit(now);
        if now < end {
            self.wake = end;
        }
        now < end
    }

    /// Performs the generator's steps that are due. Returns whether the generator is exhausted.
    fn operate(&mut self, now: Time) -> bool {
        if !self.generator.has_operations() {
            self.generator.start_limit(now);
        }
        loop {
            match self
                .generator
                .step(now, self.free_threads > 0, self.is_nemesis_free())
            {
                Due::Operate => {
                    let turn = Turn {
                        now,
                        threads: &self.threads,
                        next: self.next_thread,
                    };
                    let (thread, operation) = self.workload.next(&turn, &mut self.generator.rng);
                    self.count_turn();
                    self.begin(now, thread, operation);
                }
                Due::Wait(until) => {
                    self.wake = until;
                    return false;
                }
                Due::Blocked => return false,
                Due::Exhausted => return true,
                fault => self.apply(now, Effect::Nemesis(fault)),
            }
        }
    }

    /// Invokes the final operations that are due. Returns whether all threads have finished.
    fn operate_final(&mut self, now: Time, since: Time) -> bool {
        let mut threads = std::mem::take(&mut self.awaiting_final);
        threads.sort_unstable_by_key(|&thread| self.threads[thread].final_rank);
        threads.dedup();
        for thread in threads {
            while self.threads[thread].pending.is_none() {
                let Thread {
                    final_invoked: done,
                    ref mut next_final,
                    ..
                } = self.threads[thread];
                let due = next_final.take().or_else(|| {
                    let turn = FinalTurn {
                        thread,
                        done,
                        elapsed: now.saturating_since(since),
                    };
                    let (after, operation) = self.workload.last(turn, &mut self.generator.rng)?;
                    Some((now + after, operation))
                });
                match due {
                    None => {
                        // A workload that asks repeatedly may go on after another thread's reply.
                        if done > 1 {
                            self.awaiting_final.push(thread);
                        }
                        break;
                    }
                    Some((at, operation)) if at <= now => {
                        self.threads[thread].final_invoked += 1;
                        self.begin(now, thread, operation);
                    }
                    due @ Some((at, _)) => {
                        self.wake = self.wake.min(at);
                        self.threads[thread].next_final = due;
                        self.awaiting_final.push(thread);
                        break;
                    }
                }
            }
        }
        self.free_threads == self.threads.len() && self.wake == Time::NEVER
    }

    /// Passes the turn to the next thread in round-robin order, with the nemesis counting as the last thread.
    /// This is called for every operation, regardless of which thread performs it.
    pub(super) fn count_turn(&mut self) {
        self.next_thread = (self.next_thread + 1) % (self.threads.len() + 1);
        self.forecast.clear();
    }

    pub(super) fn begin(&mut self, now: Time, thread: usize, operation: Invocation) {
        let process = self.threads[thread].process;
        let step = self.workload.begin(process, &operation);
        let invocation =
            self.history
                .invoke(self.relative(now), Process::Client(process), operation);
        self.threads[thread].pending = Some(invocation);
        self.free_threads -= 1;
        self.take(now, thread, step);
    }

    /// Carries out the workload's next step for a thread's pending operation.
    fn take(&mut self, now: Time, thread: usize, step: Step) {
        match step {
            Step::Ask(call) => {
                let client = self.client_of(thread);
                let node = self.threads[thread].node;
                self.call(now, client, node, call.kind, |msg_id| {
                    P::request(&call, msg_id)
                });
                self.threads[thread].request = Some(call);
            }
            Step::Done(value) => self.end(now, thread, OpType::Ok, value, None),
            Step::Crash => self.end(now, thread, OpType::Info, None, None),
        }
    }

    /// Returns the thread's client. After a crash, opens a new one unless the workload reuses its clients.
    fn client_of(&mut self, thread: usize) -> ClientId {
        let Thread {
            process, client, ..
        } = self.threads[thread];
        match client {
            Some((client, opened_for))
                if opened_for == process || self.workload.keeps_clients() =>
            {
                return client;
            }
            Some((client, _)) => self.close_client(client),
            None => {}
        }
        let client = self.open_client(Owner::Thread(thread));
        self.threads[thread].client = Some((client, process));
        client
    }

    /// Continues or completes the thread's operation with the reply to a request of type `request`.
    pub(super) fn answer(
        &mut self,
        now: Time,
        thread: usize,
        request: &'static str,
        reply: WorkloadReply,
    ) {
        let Some(invocation) = self.threads[thread].pending else {
            return;
        };
        match reply {
            WorkloadReply::Done(value) => self.end(now, thread, OpType::Ok, value, None),
            WorkloadReply::Error { code, text } => {
                let (name, is_definite) = error_meaning(code);
                let error = Value::Vector(vec![Value::keyword(name), text]);
                self.fail_operation(now, thread, is_definite, error);
            }
            WorkloadReply::Body(body) => {
                let Op {
                    function,
                    ref value,
                    is_final,
                    ..
                } = *self.history.event(invocation);
                let operation = Invocation {
                    function,
                    value: value.clone(),
                    is_final,
                };
                let process = self.threads[thread].process;
                let caller = Caller {
                    process,
                    request,
                    operation: &operation,
                    history: &mut self.history,
                };
                match self.workload.answered(caller, &body) {
                    Ok(step) => self.take(now, thread, step),
                    Err(malformed) => {
                        let node = &self.names[self.threads[thread].node.index()];
                        let shown = short(&body);
                        let message = format!(
                            "{node} {}\n{shown}",
                            MalformedReply::phrase(request, &malformed.0)
                        );
                        let data = Value::record([
                            ("type", Value::keyword("malformed-rpc-response")),
                            ("body", json::record(&body)),
                            ("request", Value::Str(request.to_owned())),
                            ("problems", Value::Str(malformed.0)),
                        ]);
                        let failure = OperationError::thrown(&message, data);
                        self.end(now, thread, OpType::Info, None, Some(failure));
                    }
                }
            }
        }
    }

    /// Completes a read of a set that returned `elements`.
    pub(super) fn complete_read(&mut self, now: Time, thread: usize, elements: &[Element]) {
        let process = Process::Client(self.threads[thread].process);
        let read = self.history.add_read(process, elements);
        self.end(now, thread, OpType::Ok, Some(OpValue::Read(read)), None);
    }

    pub(super) fn complete_timeout(&mut self, now: Time, thread: usize) {
        self.fail_operation(now, thread, false, Value::keyword(TIMED_OUT));
    }

    /// Completes an operation whose request has timed out, and keeps that request for the liveness check.
    pub(super) fn expire_request(
        &mut self,
        now: Time,
        thread: usize,
        client: ClientId,
        msg_id: u64,
    ) {
        self.complete_timeout(now, thread);
        if let Some(request) = self.threads[thread].request.take() {
            self.suspect(self.threads[thread].node, request, client, msg_id);
        }
    }

    /// Completes an operation after an error or a timeout, as the workload's [`ErrorPolicy`] demands.
    fn fail_operation(&mut self, now: Time, thread: usize, is_definite: bool, error: Value) {
        let Some(invocation) = self.threads[thread].pending else {
            return;
        };
        let function = self.history.event(invocation).function;
        let (kind, failure) = match self.workload.errors() {
            ErrorPolicy::Recorded { idempotent } => {
                let is_failure = is_definite || idempotent == Some(function);
                let kind = if is_failure {
                    OpType::Fail
                } else {
                    OpType::Info
                };
                (
                    kind,
                    Box::new(OperationError {
                        exception: None,
                        error,
                    }),
                )
            }
            ErrorPolicy::Thrown => {
                let node = &self.names[self.threads[thread].node.index()];
                let message = match &error {
                    Value::Keyword(_) => {
                        format!("{node} did not answer {} in time", function.name())
                    }
                    error => format!("{node} answered {} with {error}", function.name()),
                };
                let data = Value::record([("type", Value::keyword("rpc-error")), ("body", error)]);
                (OpType::Info, OperationError::thrown(&message, data))
            }
        };
        self.end(now, thread, kind, None, Some(failure));
    }

    /// Completes the thread's operation. If `value` is `None`, the completion repeats the invocation's value.
    fn end(
        &mut self,
        now: Time,
        thread: usize,
        kind: OpType,
        value: Option<OpValue>,
        failure: Option<Box<OperationError>>,
    ) {
        let Some(invocation) = self.threads[thread].pending.take() else {
            return;
        };
        self.history
            .complete(self.relative(now), invocation, kind, value, failure);
        if kind == OpType::Info {
            self.threads[thread].process += self.threads.len() as u32;
        }
        self.free_threads += 1;
        if matches!(self.phase, RunPhase::Final { .. }) {
            self.awaiting_final.push(thread);
        }
    }
}
