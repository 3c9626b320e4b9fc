//! `echo`: nodes return the text of each request.

use super::prelude::*;

/// The `echo` clients. Each operation sends a text that contains a random number.
#[derive(Debug)]
pub(super) struct Echo;

impl Workload for Echo {
    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation) {
        let text = format!("Please echo {}", rng.below(128));
        (
            turn.first(),
            Invocation::new(Function::Echo, Value::Str(text).into()),
        )
    }

    fn begin(&mut self, _process: u32, operation: &Invocation) -> Step {
        Step::Ask(Call::new(
            "echo",
            [("echo", json::from_edn(operation.value.edn()))],
        ))
    }

    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed> {
        fields(body, caller.request, [("echo", Shape::Any)])?;
        // As in Maelstrom, the history records the whole reply body.
        Ok(Step::Done(Some(json::record(body).into())))
    }
}

/// Checks that each reply repeats the text of its request, and that no operation definitely failed.
pub(super) fn check(history: &History) -> WorkloadResult {
    let (mut errors, mut first) = (Vec::new(), None);
    // A failed operation keeps the request's text as its value. Such a value has no `:echo` field, so the
    // operation counts as an error.
    let has_ended = |event: &Op| matches!(event.kind, OpType::Ok | OpType::Fail);
    for (index, event) in (0..)
        .zip(history.events())
        .filter(|(_, event)| has_ended(event))
    {
        let (sent, reply) = (
            history.event(event.invocation).value.edn(),
            event.value.edn(),
        );
        if reply.get(":echo") != Some(sent) {
            first.get_or_insert((index, event, sent, reply));
            let words = |text: &str| Value::Str(text.to_owned());
            let (expected, received) = (
                words("Expected a message with :echo"),
                words("But received"),
            );
            errors.push(Value::Vector(vec![
                expected,
                sent.clone(),
                received,
                reply.clone(),
            ]));
        }
    }
    let validity = Validity::of(errors.is_empty());
    let counterexample = first.map(|(index, event, sent, reply)| {
        let node = history.node_of(event.process);
        let received = reply
            .get(":echo")
            .map_or("nothing".to_owned(), ToString::to_string);
        let witnesses = vec![WitnessOp::new(
            history,
            index,
            format!("echo {sent}"),
            &received,
        )];
        let name = if event.kind == OpType::Ok {
            "echo"
        } else {
            "refused-echo"
        };
        let counterexample = Counterexample::new(
            name,
            &[("node", &node), ("sent", sent), ("received", &received)],
            witnesses,
        );
        Counterexample {
            others: errors.len() - 1,
            subjects: vec![json::from_edn(sent)],
            ..counterexample
        }
    });
    WorkloadResult::new(validity, [("errors", Value::List(errors))]).with(counterexample, None)
}
