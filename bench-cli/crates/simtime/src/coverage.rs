//! Which sites the programs of a search have reached.

use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::stall::{Location, Place, Site};

/// Longer than a handler needs to start, in nanoseconds.
const MIN_STALL: u64 = 100_000;
/// Python hands over its interpreter lock only after another thread has waited for 5 ms, and that thread
/// must first get its input.
const MIN_PYTHON_STALL: u64 = 10_000_000;

/// The sites of all programs that were started with it, and which of them a thread has reached. Clones share
/// their state.
///
/// Measuring coverage changes neither a program's output nor its simulated times.
#[derive(Clone, Default)]
pub struct Coverage(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The sites of each executable or library.
    modules: Vec<Arc<[Site]>>,
    reached: HashSet<Location>,
    included: Vec<String>,
    main_library: Option<String>,
    hosts: BTreeMap<Location, String>,
    map_users: HashSet<Location>,
}

impl Coverage {
    /// Returns a coverage that extends to some dependencies; see [`Machine::include`](crate::Machine::include).
    pub fn including(included: Vec<String>) -> Coverage {
        Coverage(Arc::new(Mutex::new(State {
            included,
            ..State::default()
        })))
    }

    /// Returns the dependencies whose functions have sites, as `--include` has named them.
    pub fn included(&self) -> Vec<String> {
        self.state().included.clone()
    }

    /// Returns the name of a dependency that has no sites, and more code than all functions with sites.
    pub fn main_library(&self) -> Option<String> {
        self.state().main_library.clone()
    }

    /// Returns the symbol into which the function of a site was inlined. Some stored plans name that instead.
    pub fn host(&self, location: &Location) -> Option<String> {
        self.state().hosts.get(location).cloned()
    }

    /// Returns whether a line reads or writes a Go map.
    pub fn uses_map(&self, location: &Location) -> bool {
        self.state().map_users.contains(location)
    }

    /// Returns all sites, sorted by location, and whether each was reached.
    pub fn sites(&self) -> Vec<(Site, bool)> {
        let state = self.state();
        let sites = state.modules.iter().flat_map(|sites| sites.iter());
        let sorted: BTreeMap<_, _> = sites.map(|site| (&site.location, site)).collect();
        sorted
            .into_values()
            .map(|site| (site.clone(), state.reached.contains(&site.location)))
            .collect()
    }

    /// Returns the number of sites that were reached.
    pub fn reached_count(&self) -> usize {
        self.state().reached.len()
    }

    /// Returns the shortest stall that lets another thread overtake, in nanoseconds. It depends on the runtime,
    /// which is known once a program has run.
    pub fn min_stall(&self) -> u64 {
        let is_python = |sites: &Arc<[Site]>| {
            matches!(
                **sites,
                [Site {
                    location: Location(Place::Symbol(_)),
                    ..
                }]
            )
        };
        if self.state().modules.iter().any(is_python) {
            MIN_PYTHON_STALL
        } else {
            MIN_STALL
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the sites of a module. Returns for each whether it has yet to be reached.
    pub(crate) fn add_module(
        &self,
        sites: &Arc<[Site]>,
        main_library: Option<&str>,
        hosts: &BTreeMap<Location, String>,
        map_users: &[Location],
    ) -> Vec<bool> {
        let mut state = self.state();
        if let Some(name) = main_library {
            state.main_library = Some(name.to_owned());
        }
        if !state.modules.iter().any(|known| Arc::ptr_eq(known, sites)) {
            state.modules.push(Arc::clone(sites));
            state.hosts.extend(hosts.clone());
            state.map_users.extend(map_users.iter().cloned());
        }
        sites
            .iter()
            .map(|site| !state.reached.contains(&site.location))
            .collect()
    }

    pub(crate) fn reach(&self, location: &Location) {
        self.state().reached.insert(location.clone());
    }
}

impl fmt::Debug for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Coverage")
            .field("reached", &self.reached_count())
            .finish_non_exhaustive()
    }
}
