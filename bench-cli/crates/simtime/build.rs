//! Sets `cfg(simulated)` on the systems that have simulated time.

fn main() {
    let target = |part| std::env::var(format!("CARGO_CFG_TARGET_{part}")).unwrap_or_default();
    let is_supported = [
        target("OS"),
        target("ENV"),
        target("POINTER_WIDTH"),
        target("ENDIAN"),
    ] == ["linux", "gnu", "64", "little"]
        && ["x86_64", "aarch64"].contains(&&*target("ARCH"));
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(simulated)");
    if is_supported && std::env::var_os("CARGO_FEATURE_PORTABLE").is_none() {
        println!("cargo::rustc-cfg=simulated");
    }
}
