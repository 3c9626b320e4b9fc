//! The two tiers of tests. A test is in the slow tier if the name of its function begins with `slow_`.

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Tier {
    Quick,
    Slow,
}

impl Tier {
    /// Reads the tier from a name such as `bench-cli/it day::slow_no_day_loses_a_run`.
    pub fn from_name(test: &str) -> Tier {
        let function = test.rsplit([' ', ':']).next().unwrap_or(test);
        if function.starts_with("slow_") {
            Tier::Slow
        } else {
            Tier::Quick
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_start_of_the_function_name_selects_the_slow_tier() {
        for (name, tier) in [
            ("bench-cli/it day::slow_day", Tier::Slow),
            ("simtime/stalls slow_stall", Tier::Slow),
            ("bench-cli/it slow_nodes::start", Tier::Quick),
            ("bench-cli/it test::a_slow_node", Tier::Quick),
        ] {
            assert_eq!(Tier::from_name(name), tier, "{name}");
        }
    }
}
