//! Sets the cfgs that select tests: `linux` where the code for Linux is built, and `simulated` where that
//! includes simulated time. The feature `portable` clears both.

fn main() {
    let target = |part| std::env::var(format!("CARGO_CFG_TARGET_{part}")).unwrap_or_default();
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(linux, simulated)");
    if target("OS") == "linux" && std::env::var_os("CARGO_FEATURE_PORTABLE").is_none() {
        println!("cargo::rustc-cfg=linux");
        if target("ENV") == "gnu" && ["x86_64", "aarch64"].contains(&&*target("ARCH")) {
            println!("cargo::rustc-cfg=simulated");
        }
    }
}
