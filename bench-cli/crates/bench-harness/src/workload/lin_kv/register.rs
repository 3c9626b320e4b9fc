//! Checks whether one register is linearizable: whether its operations can be ordered so that each takes
//! effect between its invocation and its completion.
//!
//! This is just-in-time linearization. The checker reads the events in order and tracks every state that the
//! register may be in. When an operation completes, the checker applies the running operations in every
//! possible order until that one is applied. If no state remains, that operation is the counterexample.
//!
//! Three rules limit the number of states:
//!
//! - A read is applied as soon as the value matches, which never rules out an order.
//! - Operations with the same effect are applied in order of completion, and unanswered ones last. A state
//!   therefore only needs to count the unanswered ones.
//! - A state is dropped if another differs from it only by having applied fewer unanswered operations.

use rustc_hash::FxHashMap;

/// A register's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum RegisterValue {
    /// The register was never written.
    Nothing,
    /// An integer. Clients write only integers.
    Int(i64),
    /// Any other value, which no client can have written.
    Other,
}

/// The effect of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RegisterAction {
    /// The value that the register must hold beforehand. `None` for a write, which has no precondition.
    pub(super) needs: Option<RegisterValue>,
    /// The value that the register holds afterwards.
    pub(super) leaves: RegisterValue,
}

impl RegisterAction {
    pub(super) fn is_read(self) -> bool {
        self.needs == Some(self.leaves)
    }

    fn fits(self, value: RegisterValue) -> bool {
        self.needs.is_none_or(|needed| needed == value)
    }
}

/// An operation on the register that took effect, or may have.
#[derive(Clone, Copy, Debug)]
pub(super) struct RegisterOp {
    /// The history index of the invocation.
    pub(super) begin: u32,
    /// The history index of the successful completion. If `None`, the operation is *unanswered*: it may take
    /// effect at any later time, or never.
    pub(super) end: Option<u32>,
    pub(super) action: RegisterAction,
}

/// The reason why the checker found no linearization.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum NotLinearized {
    /// The register is not linearizable: no order explains one operation's result.
    Impossible {
        /// The history index at which the unexplainable operation completed.
        number: u32,
        /// A sample of the states tried. Each has the register's value and the completion indices of the
        /// running operations not yet applied.
        states: Vec<(RegisterValue, Vec<u32>)>,
    },
    /// The search exceeded its limits, so the result is unknown.
    TooManyOrders,
}

/// The amount of work that the search may still do, measured in state comparisons. Each event adds to the
/// budget, so only unusual histories exhaust it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget(pub(super) u64);

impl Budget {
    /// The initial and maximum budget, which also bounds memory use.
    const MAX_COMPARISONS: u64 = 40_000_000;
    /// The number of comparisons added to the budget for each event in the history.
    const PER_EVENT: u64 = 20_000;
    /// The number of comparisons charged to the budget for creating one state.
    const PER_STATE: usize = 20;

    pub(super) const fn new() -> Budget {
        Budget(Budget::MAX_COMPARISONS)
    }

    fn spend(&mut self, work: usize) -> Result<(), NotLinearized> {
        self.0 = self
            .0
            .checked_sub(work as u64)
            .ok_or(NotLinearized::TooManyOrders)?;
        Ok(())
    }
}

/// One possible state of the register during the search.
#[derive(Clone, Copy, Debug)]
struct RegisterState {
    value: RegisterValue,
    /// The running operations already applied, as a bit mask of their slots in [`Register::running`].
    done: u128,
    /// How many unanswered operations (those with an unknown outcome) have been applied, counted separately
    /// for each distinct effect.
    used: Counts,
}

/// An operation that has been invoked and will complete successfully.
#[derive(Clone, Debug)]
struct Running {
    /// The history index of the completion.
    number: u32,
    action: RegisterAction,
    /// A bit mask of the slots of running operations that have the same effect and complete earlier.
    earlier: u128,
}

#[derive(Debug)]
struct Register {
    /// The running operations. Each keeps its index, or *slot*, until it completes.
    running: Vec<Option<Running>>,
    /// The distinct actions, such as "write 3", of the operations whose outcome is unknown.
    kinds: Vec<RegisterAction>,
    /// How many operations with an unknown outcome have each action in `kinds`.
    unanswered: Counts,
    states: Vec<RegisterState>,
    /// The states still to explore for the current completion, indexed by how many unanswered operations they
    /// have applied.
    waiting: Vec<Vec<RegisterState>>,
    /// The states already explored for the current completion: the `used` counts for each `(value, done)`.
    tried: FxHashMap<(RegisterValue, u128), Vec<Counts>>,
}

/// Checks that the operations on an initially empty register are linearizable.
///
/// # Errors
/// If it is not linearizable, or if there are too many possible orders to tell.
pub(super) fn check(operations: &[RegisterOp], budget: &mut Budget) -> Result<(), NotLinearized> {
    let first = RegisterState {
        value: RegisterValue::Nothing,
        done: 0,
        used: Counts::default(),
    };
    let mut register = Register {
        running: Vec::new(),
        kinds: Vec::new(),
        unanswered: Counts::default(),
        states: vec![first],
        waiting: vec![Vec::new(); 2],
        tried: FxHashMap::default(),
    };
    let times = |op: &RegisterOp| [Some(op.begin), op.end].into_iter().flatten();
    let mut events: Vec<(u32, &RegisterOp)> = operations
        .iter()
        .flat_map(|op| times(op).map(move |time| (time, op)))
        .collect();
    events.sort_unstable_by_key(|(time, _)| *time);
    for (time, &RegisterOp { end, action, .. }) in events {
        budget.0 = (budget.0 + Budget::PER_EVENT).min(Budget::MAX_COMPARISONS);
        match end {
            // An unanswered read has no observable effect.
            None if action.is_read() => {}
            None => register.add_unanswered(action)?,
            Some(end) if time == end => register.end(end, budget)?,
            Some(end) => register.begin(end, action)?,
        }
    }
    Ok(())
}

impl Register {
    fn begin(&mut self, number: u32, action: RegisterAction) -> Result<(), NotLinearized> {
        let slot = self
            .running
            .iter()
            .position(Option::is_none)
            .unwrap_or(self.running.len());
        if slot == u128::BITS as usize {
            return Err(NotLinearized::TooManyOrders);
        }
        let earlier = self.slots(|other| other.action == action && other.number < number);
        for other in self.running.iter_mut().flatten() {
            if other.action == action && other.number > number {
                other.earlier |= 1 << slot;
            }
        }
        self.running.resize(self.running.len().max(slot + 1), None);
        self.running[slot] = Some(Running {
            number,
            action,
            earlier,
        });
        Ok(())
    }

    /// Returns a bit mask of the slots whose running operation satisfies `predicate`.
    fn slots(&self, predicate: impl Fn(&Running) -> bool) -> u128 {
        let slots = self.running.iter().enumerate();
        let matching = slots.filter(|(_, running)| running.as_ref().is_some_and(&predicate));
        matching.fold(0, |set, (slot, _)| set | 1 << slot)
    }

    fn add_unanswered(&mut self, action: RegisterAction) -> Result<(), NotLinearized> {
        let known = self.kinds.iter().position(|known| *known == action);
        let kind = known.unwrap_or(self.kinds.len());
        if known.is_none() {
            self.kinds.push(action);
        }
        self.unanswered = self
            .unanswered
            .with(kind)
            .ok_or(NotLinearized::TooManyOrders)?;
        self.waiting.push(Vec::new());
        Ok(())
    }

    /// Handles the completion at history index `number`: advances every state until that operation is
    /// applied.
    fn end(&mut self, number: u32, budget: &mut Budget) -> Result<(), NotLinearized> {
        let slot = self.slots(|running| running.number == number);
        let same = |kind: &RegisterAction| self.slots(|running| running.action == *kind);
        let same: Vec<u128> = self.kinds.iter().map(same).collect();
        for state in self.states.drain(..) {
            self.waiting[state.used.total()].push(state);
        }
        // Explore the states that have applied the fewest unanswered operations first, since they can make
        // the other states redundant.
        for used in 0..=self.unanswered.total() {
            while let Some(mut state) = self.waiting[used].pop() {
                let read = RegisterAction {
                    needs: Some(state.value),
                    leaves: state.value,
                };
                state.done |= self.slots(|running| running.action == read);
                let tried = self.tried.entry((state.value, state.done)).or_default();
                budget.spend(tried.len())?;
                if tried.iter().any(|used| used.is_part_of(state.used)) {
                    continue;
                }
                tried.push(state.used);
                if state.done & slot == 0 {
                    budget.spend(Budget::PER_STATE * self.add_successors(state, used, &same))?;
                } else {
                    state.done &= !slot;
                    self.states.push(state);
                }
            }
        }
        if self.states.is_empty() {
            return Err(NotLinearized::Impossible {
                number,
                states: self.sample_states(),
            });
        }
        self.tried.clear();
        self.running[slot.trailing_zeros() as usize] = None;
        self.running
            .iter_mut()
            .flatten()
            .for_each(|running| running.earlier &= !slot);
        Ok(())
    }

    /// Queues the successors of `state` and returns their number. `used` is the number of unanswered
    /// operations that `state` has applied. `same[kind]` is a bit mask of the running operations whose effect
    /// equals `self.kinds[kind]`.
    fn add_successors(&mut self, state: RegisterState, used: usize, same: &[u128]) -> usize {
        let before = self.waiting[used].len() + self.waiting[used + 1].len();
        for (slot, running) in self.running.iter().enumerate() {
            let Some(Running {
                action, earlier, ..
            }) = running
            else {
                continue;
            };
            if (state.done & 1 << slot == 0)
                && earlier & !state.done == 0
                && action.fits(state.value)
            {
                let done = state.done | 1 << slot;
                self.waiting[used].push(RegisterState {
                    value: action.leaves,
                    done,
                    ..state
                });
            }
        }
        for (kind, action) in self.kinds.iter().enumerate() {
            if same[kind] & !state.done == 0
                && action.fits(state.value)
                && action.leaves != state.value
                && let Some(more) = state
                    .used
                    .with(kind)
                    .filter(|more| more.is_part_of(self.unanswered))
            {
                self.waiting[used + 1].push(RegisterState {
                    value: action.leaves,
                    used: more,
                    ..state
                });
            }
        }
        self.waiting[used].len() + self.waiting[used + 1].len() - before
    }

    /// Returns up to ten explored states for the report, those with the fewest applied operations first.
    fn sample_states(&self) -> Vec<(RegisterValue, Vec<u32>)> {
        let mut tried: Vec<(RegisterValue, u128)> = self.tried.keys().copied().collect();
        tried.sort_by_key(|(_, done)| (done.count_ones(), *done));
        tried.truncate(10);
        let without_effect = |done: u128| {
            let slots = self
                .running
                .iter()
                .enumerate()
                .filter(move |(slot, _)| done & 1 << slot == 0);
            slots
                .filter_map(|(_, running)| running.as_ref().map(|running| running.number))
                .collect()
        };
        tried
            .into_iter()
            .map(|(value, done)| (value, without_effect(done)))
            .collect()
    }
}

/// The number of unanswered operations of each kind, indexed like [`Register::kinds`].
#[derive(Clone, Copy, Debug, Default)]
struct Counts([u8; 32]);

impl Counts {
    /// Increments the count of `kind`. Returns `None` if there are too many kinds or the count overflows.
    fn with(mut self, kind: usize) -> Option<Counts> {
        let count = self.0.get_mut(kind)?;
        *count = count.checked_add(1)?;
        Some(self)
    }

    /// Returns whether every count is at most the corresponding count in `other`.
    fn is_part_of(self, other: Counts) -> bool {
        // Use `&` instead of the short-circuiting `&&`, so that this compiles to a single SIMD comparison.
        self.0
            .iter()
            .zip(other.0)
            .fold(true, |is_part, (own, other)| is_part & (*own <= other))
    }

    fn total(self) -> usize {
        self.0.iter().map(|count| usize::from(*count)).sum()
    }
}
