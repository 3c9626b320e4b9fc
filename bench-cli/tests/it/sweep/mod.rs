//! `bench-cli sweep` and `merge`.

mod asked_for;
mod attempts;
mod bundled_node;
mod bytes;
#[cfg(simulated)]
mod damaged_files;
mod disk;
mod engines;
#[cfg(linux)]
mod file_faults;
mod format;
mod grid;
#[cfg(simulated)]
mod ignored_timeout;
mod interruption;
#[cfg(linux)]
mod interruption_table;
mod large;
mod laws;
#[cfg(simulated)]
mod layouts;
#[cfg(simulated)]
mod loaded_code;
#[cfg(simulated)]
#[cfg(simulated)]
mod local_files;
mod maelstrom_script;
mod namesake;
#[cfg(linux)]
mod no_locks;
#[cfg(simulated)]
mod node_flags;
mod odd_inputs;
mod parameters;
mod rebuilt_node;
#[cfg(simulated)]
mod remembered_flags;
mod results_edn;
mod resume;
mod runs;
mod saved_folders;
mod shards;
mod shared_folder;
mod short_results;
#[cfg(simulated)]
mod short_runs;
mod shrinking;
mod simulated_time;
#[cfg(linux)]
mod slurm;
mod stored_description;
mod taken_names;
mod thresholds;
mod usage;
#[cfg(simulated)]
mod without_witness;
#[cfg(simulated)]
mod witness;
