//! Delivers messages to nodes and services.

use bench_evidence::error::RunError;
use bench_evidence::wire::message;
use bench_evidence::wire::names::AddressBook;
use bench_evidence::wire::protocol_error::shortened;
use bench_harness::address::Address;
use bench_harness::network::Delivery;
use bench_harness::services::Served;
use node::Time;

use super::Driver;

/// Deliveries to a node are paused when it has more than this many unread bytes of input.
const MAX_UNREAD_BYTES: usize = 1 << 20;

impl Driver<'_> {
    /// Delivers the messages that are due.
    pub(super) fn deliver(&mut self, now: Time) -> Result<(), RunError> {
        self.serve(now)?;
        while let Some(delivery) = self.run.poll_delivery(now) {
            let Delivery {
                id,
                src,
                dest,
                payload,
                sent,
                due,
            } = delivery;
            if due > sent {
                self.lateness.push(self.now().saturating_since(due));
            }
            let line =
                |names: &AddressBook| message::line(id, &names.name(src), names.of(dest), &payload);
            if self.log.verbosity.receives {
                self.log.line(&format!(
                    ":recv {}",
                    shortened(line(&self.names).trim_end())
                ))?;
            }
            self.run_ahead_with(dest, now, line);
            // Writes never block, so one node's full pipe does not delay messages to the others.
            if self.nodes.process(dest).send(now, || line(&self.names)) > MAX_UNREAD_BYTES {
                self.run.pause(dest);
            }
            self.flood.count_received(dest, &payload);
            self.journal
                .deliver((src, Address::Node(dest)), (sent, now), payload.0, None);
            self.check_signals()?;
        }
        Ok(())
    }

    /// Lets services answer the requests that are due.
    fn serve(&mut self, now: Time) -> Result<(), RunError> {
        while let Some(Served {
            service,
            src,
            payload,
            sent,
            answer,
        }) = self.run.poll_service(now)
        {
            if answer.is_none() {
                let (src, body) = (self.names.name(src), shortened(&payload.0));
                self.log.warn(&format!(
                    "{service} does not answer this request of {src}: {body}"
                ))?;
            }
            let reply = answer.map(|answer| answer.0);
            self.flood
                .count_served(reply.as_deref().map_or(0, str::len));
            self.journal.deliver(
                (src, Address::Service(service)),
                (sent, now),
                payload.0,
                reply,
            );
            self.check_memory()?;
            self.check_signals()?;
        }
        Ok(())
    }
}
