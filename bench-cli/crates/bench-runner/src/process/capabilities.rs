//! The capability to set the machine's clock, which nodes must not inherit.

/// Ensures that programs spawned by this thread, or by threads that it creates later, lack `CAP_SYS_TIME`,
/// even as root.
///
/// Capabilities belong to a thread, so call this on the thread that spawns. It cannot be undone.
///
/// # Errors
/// If a program could still get the capability from this thread.
#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub fn drop_sys_time() -> std::io::Result<()> {
    use rustix::thread::{
        CapabilitySet, capabilities, remove_capability_from_bounding_set, set_capabilities,
        set_no_new_privs,
    };

    // Changing the bounding set needs CAP_SETPCAP, which ordinary users lack.
    let is_bounded = remove_capability_from_bounding_set(CapabilitySet::SYS_TIME).is_ok();
    // Some sandboxes do not allow reading capabilities. Let the run proceed in that case.
    let Ok(mut sets) = capabilities(None) else {
        return Ok(());
    };
    if !(sets.permitted | sets.inheritable).contains(CapabilitySet::SYS_TIME) {
        return Ok(());
    }
    // The ambient set needs no change: the kernel clears a capability there once it is not inheritable.
    for set in [
        &mut sets.effective,
        &mut sets.permitted,
        &mut sets.inheritable,
    ] {
        set.remove(CapabilitySet::SYS_TIME);
    }
    set_capabilities(None, sets)?;
    if !is_bounded && rustix::process::geteuid().is_root() {
        // Without `no_new_privs`, `execve` would give root all capabilities in the bounding set again.
        set_no_new_privs(true)?;
    }
    Ok(())
}

/// Does nothing: only Linux has capabilities.
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
pub fn drop_sys_time() -> std::io::Result<()> {
    Ok(())
}
