//! A parameter of the user's node whose name is that of a setting, or `strategy`.

use anyhow::bail;
use bench_data::spec::Parameter;
use bench_data::spec::file::SpecFile;
use bench_evidence::options::shell;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;
use bench_source::{Source, Vary};

/// A `--param` with one of our names.
struct TakenName<'a> {
    parameter: Parameter,
    list: &'a str,
}

/// Refuses a taken name that is meant for the user's node, and warns of one that may be. `typed` has the lists of
/// `--param`, and `file` has all lists.
pub(super) fn check(
    file: &SpecFile,
    typed: &[(String, ValueList)],
    varied: &[Vary],
    source: Option<&Source>,
) -> anyhow::Result<()> {
    for (name, ValueList(list)) in &file.parameters {
        let Ok(parameter @ (Parameter::Setting(_) | Parameter::Strategy)) = Parameter::named(name)
        else {
            continue;
        };
        let taken = TakenName { parameter, list };
        if let Some(uses) = taken.uses(file, varied) {
            bail!(UsageError::new(taken.refusal(&uses)));
        }
        if typed.iter().any(|(typed_name, _)| typed_name == name) {
            taken.check_unused(file, source)?;
        }
    }
    Ok(())
}

impl TakenName<'_> {
    /// Returns how the command passes this name to the node, spelled with the free name.
    fn uses(&self, file: &SpecFile, varied: &[Vary]) -> Option<String> {
        let name = self.parameter.name();
        let mut uses: Vec<String> = varied
            .iter()
            .filter(|vary| vary.parameter == name)
            .map(|vary| self.vary_flag(vary))
            .collect();
        if file.node.uses(name) {
            uses.push(format!("and write {{{}}} for {{{name}}}", self.free_name()));
        }
        (!uses.is_empty()).then(|| uses.join(" "))
    }

    /// Checks a name that the command does not pass to the node. It keeps our meaning if its values allow that.
    fn check_unused(&self, file: &SpecFile, source: Option<&Source>) -> anyhow::Result<()> {
        let name = self.parameter.name();
        let namesake = source.and_then(|source| source.namesake(name));
        let uses = match &namesake {
            Some((_, vary)) => self.vary_flag(vary),
            None => format!(
                "and write {{{}}} in --node-args or --node-env",
                self.free_name()
            ),
        };

        let has_own_node = file.node.bin.is_some();
        if has_own_node && self.parameter == Parameter::Strategy {
            bail!(UsageError::new(self.refusal(&uses)));
        }
        if let Err(error) = self.parameter.read(&self.list.replace('"', "")) {
            // The bundled node has no use for another name, and its values get the usual error.
            if has_own_node || self.parameter == Parameter::Strategy {
                let refusal = self.refusal(&uses);
                bail!(UsageError::new(format!(
                    "--param {name}: {error:#}\n{refusal}"
                )));
            }
        } else if let Some((constant, _)) = namesake {
            bail!(UsageError::new(format!(
                "--param {name} could mean {}, or your constant {constant}. For the setting, write: --{} {}
\
                 For the constant, write: {} {uses}",
                self.meaning(),
                name.replace('_', "-"),
                shell::quote(self.list),
                self.param_flag()
            )));
        }
        Ok(())
    }

    fn refusal(&self, uses: &str) -> String {
        format!(
            "the name {} is taken by {}. Give your own node's parameter another name: {} {uses}",
            self.parameter.name(),
            self.meaning(),
            self.param_flag()
        )
    }

    fn meaning(&self) -> String {
        match self.parameter {
            Parameter::Setting(setting) => format!("the test's --{}", setting.flag()),
            _ => "the bundled node's --strategy".to_owned(),
        }
    }

    fn free_name(&self) -> String {
        format!("own_{}", self.parameter.name())
    }

    fn param_flag(&self) -> String {
        let value = format!("{}={}", self.free_name(), self.list);
        format!("--param {}", shell::quote(&value))
    }

    fn vary_flag(&self, vary: &Vary) -> String {
        let mut renamed = vary.clone();
        renamed.parameter = self.free_name();
        format!("--vary {}", shell::quote(&renamed.to_string()))
    }
}
