//! Whether one register is linearizable: whether its operations can have taken effect one after the other,
//! each between its beginning and its end.
//!
//! This is a just-in-time linearizer. It reads the events in order and keeps every state in which the
//! register may be. When an operation ends, the running ones take effect in every possible order until that
//! one has. If no state is left, that operation is the proof.
//!
//! Some facts keep the states few. A read takes effect as soon as the value fits, which never rules anything
//! out. Of operations that do the same, the one that ends first takes effect first, and unanswered ones come
//! last, so that a state only counts them. And a state is dropped if another differs only in that it has used
//! fewer unanswered operations.

use rustc_hash::FxHashMap;

/// A register's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum RegisterValue {
    /// The register was never written.
    Nothing,
    /// A number, as all clients write.
    Int(i64),
    /// What no client writes.
    Other,
}

/// The effect of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RegisterAction {
    /// The value that the register must have before it. A write takes any.
    pub(super) needs: Option<RegisterValue>,
    /// The value after it.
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

/// An operation on the register that happened, or may have.
#[derive(Clone, Copy, Debug)]
pub(super) struct RegisterOp {
    /// When it began: the index of its invocation.
    pub(super) begin: u32,
    /// When it ended successfully. Otherwise it takes effect at any later time, or never.
    pub(super) end: Option<u32>,
    pub(super) action: RegisterAction,
}

/// Why a register is not linearizable, or perhaps not.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum NotLinearized {
    /// No order explains the end of this operation.
    Impossible {
        /// The operation, by its end.
        number: u32,
        /// Some of the states before it: the value, and the running operations without effect so far.
        states: Vec<(RegisterValue, Vec<u32>)>,
    },
    /// There are too many orders.
    TooManyOrders,
}

/// How many comparisons of states a check may make. Each event adds some, so that only unusual histories
/// exceed it.
#[derive(Clone, Copy, Debug)]
pub(super) struct ComparisonsLeft(u64);

impl ComparisonsLeft {
    /// The most at any time, which also bounds the memory.
    const MOST: u64 = 40_000_000;
    /// What each event adds.
    const PER_EVENT: u64 = 20_000;
    /// What a new state costs.
    const PER_STATE: usize = 20;

    pub(super) const fn new() -> ComparisonsLeft {
        ComparisonsLeft(ComparisonsLeft::MOST)
    }

    fn spend(&mut self, work: usize) -> Result<(), NotLinearized> {
        self.0 = self.0.checked_sub(work as u64).ok_or(NotLinearized::TooManyOrders)?;
        Ok(())
    }
}

/// A state in which the register may be.
#[derive(Clone, Copy, Debug)]
struct RegisterState {
    value: RegisterValue,
    /// The running operations that have taken effect, by their places.
    done: u128,
    /// How many unanswered operations of each kind have taken effect.
    used: Counts,
}

/// An operation that will end.
#[derive(Clone, Debug)]
struct Running {
    /// When it ends.
    number: u32,
    action: RegisterAction,
    /// The places of those that do the same and end earlier.
    earlier: u128,
}

#[derive(Debug)]
struct Register {
    /// The operations that will end, each at its own place while it runs.
    running: Vec<Option<Running>>,
    /// The kinds of unanswered operations, and how many there are of each.
    kinds: Vec<RegisterAction>,
    unanswered: Counts,
    states: Vec<RegisterState>,
    /// The states to try while an operation ends, by their number of unanswered operations.
    waiting: Vec<Vec<RegisterState>>,
    /// What has been tried while an operation ends: value and `done`, with each `used`.
    tried: FxHashMap<(RegisterValue, u128), Vec<Counts>>,
}

/// Checks a register that has no value at first.
///
/// # Errors
/// If it is not linearizable, or if there are too many possible orders to tell.
pub(super) fn check(operations: &[RegisterOp], budget: &mut ComparisonsLeft) -> Result<(), NotLinearized> {
    let first = RegisterState { value: RegisterValue::Nothing, done: 0, used: Counts::default() };
    let mut register = Register {
        running: Vec::new(),
        kinds: Vec::new(),
        unanswered: Counts::default(),
        states: vec![first],
        waiting: vec![Vec::new(); 2],
        tried: FxHashMap::default(),
    };
    let times = |op: &RegisterOp| [Some(op.begin), op.end].into_iter().flatten();
    let mut events: Vec<(u32, &RegisterOp)> =
        operations.iter().flat_map(|op| times(op).map(move |time| (time, op))).collect();
    events.sort_unstable_by_key(|(time, _)| *time);
    for (time, &RegisterOp { end, action, .. }) in events {
        budget.0 = (budget.0 + ComparisonsLeft::PER_EVENT).min(ComparisonsLeft::MOST);
        match end {
            // It changes nothing that anyone could see.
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
        let place = self.running.iter().position(Option::is_none).unwrap_or(self.running.len());
        if place == u128::BITS as usize {
            return Err(NotLinearized::TooManyOrders);
        }
        let earlier = self.places(|other| other.action == action && other.number < number);
        for other in self.running.iter_mut().flatten() {
            if other.action == action && other.number > number {
                other.earlier |= 1 << place;
            }
        }
        self.running.resize(self.running.len().max(place + 1), None);
        self.running[place] = Some(Running { number, action, earlier });
        Ok(())
    }

    /// The places of some running operations.
    fn places(&self, is_meant: impl Fn(&Running) -> bool) -> u128 {
        let places = self.running.iter().enumerate();
        let meant = places.filter(|(_, running)| running.as_ref().is_some_and(&is_meant));
        meant.fold(0, |set, (place, _)| set | 1 << place)
    }

    fn add_unanswered(&mut self, action: RegisterAction) -> Result<(), NotLinearized> {
        let known = self.kinds.iter().position(|known| *known == action);
        let kind = known.unwrap_or(self.kinds.len());
        if known.is_none() {
            self.kinds.push(action);
        }
        self.unanswered = self.unanswered.with(kind).ok_or(NotLinearized::TooManyOrders)?;
        self.waiting.push(Vec::new());
        Ok(())
    }

    /// Lets operations take effect in every state until this one has.
    fn end(&mut self, number: u32, budget: &mut ComparisonsLeft) -> Result<(), NotLinearized> {
        let place = self.places(|running| running.number == number);
        let same = |kind: &RegisterAction| self.places(|running| running.action == *kind);
        let same: Vec<u128> = self.kinds.iter().map(same).collect();
        for state in self.states.drain(..) {
            self.waiting[state.used.total()].push(state);
        }
        // States with fewer unanswered operations come first and rule out others.
        for used in 0..=self.unanswered.total() {
            while let Some(mut state) = self.waiting[used].pop() {
                let read = RegisterAction { needs: Some(state.value), leaves: state.value };
                state.done |= self.places(|running| running.action == read);
                let tried = self.tried.entry((state.value, state.done)).or_default();
                budget.spend(tried.len())?;
                if tried.iter().any(|used| used.is_part_of(state.used)) {
                    continue;
                }
                tried.push(state.used);
                if state.done & place == 0 {
                    budget.spend(ComparisonsLeft::PER_STATE * self.add_followers(state, used, &same))?;
                } else {
                    state.done &= !place;
                    self.states.push(state);
                }
            }
        }
        if self.states.is_empty() {
            return Err(NotLinearized::Impossible { number, states: self.some_states() });
        }
        self.tried.clear();
        self.running[place.trailing_zeros() as usize] = None;
        self.running.iter_mut().flatten().for_each(|running| running.earlier &= !place);
        Ok(())
    }

    /// Adds the states that follow one with so many unanswered operations. Returns their number. `same` has
    /// the places of the running operations that do the same as each kind of unanswered ones.
    fn add_followers(&mut self, state: RegisterState, used: usize, same: &[u128]) -> usize {
        let before = self.waiting[used].len() + self.waiting[used + 1].len();
        for (place, running) in self.running.iter().enumerate() {
            let Some(Running { action, earlier, .. }) = running else { continue };
            if (state.done & 1 << place == 0) && earlier & !state.done == 0 && action.fits(state.value) {
                let done = state.done | 1 << place;
                self.waiting[used].push(RegisterState { value: action.leaves, done, ..state });
            }
        }
        for (kind, action) in self.kinds.iter().enumerate() {
            if same[kind] & !state.done == 0
                && action.fits(state.value)
                && action.leaves != state.value
                && let Some(more) = state.used.with(kind).filter(|more| more.is_part_of(self.unanswered))
            {
                self.waiting[used + 1].push(RegisterState { value: action.leaves, used: more, ..state });
            }
        }
        self.waiting[used].len() + self.waiting[used + 1].len() - before
    }

    /// Up to ten states that were tried, those with the fewest effects first.
    fn some_states(&self) -> Vec<(RegisterValue, Vec<u32>)> {
        let mut tried: Vec<(RegisterValue, u128)> = self.tried.keys().copied().collect();
        tried.sort_by_key(|(_, done)| (done.count_ones(), *done));
        tried.truncate(10);
        let without_effect = |done: u128| {
            let places = self.running.iter().enumerate().filter(move |(place, _)| done & 1 << place == 0);
            places.filter_map(|(_, running)| running.as_ref().map(|running| running.number)).collect()
        };
        tried.into_iter().map(|(value, done)| (value, without_effect(done))).collect()
    }
}

/// How many there are of each kind.
#[derive(Clone, Copy, Debug, Default)]
struct Counts([u8; 32]);

impl Counts {
    /// With one more of this kind, if that can be counted.
    fn with(mut self, kind: usize) -> Option<Counts> {
        let count = self.0.get_mut(kind)?;
        *count = count.checked_add(1)?;
        Some(self)
    }

    /// Whether there are no more of any kind than in `other`.
    fn is_part_of(self, other: Counts) -> bool {
        // Without an early end, this is a single comparison of vectors.
        self.0.iter().zip(other.0).fold(true, |is_part, (own, other)| is_part & (*own <= other))
    }

    fn total(self) -> usize {
        self.0.iter().map(|count| usize::from(*count)).sum()
    }
}
