//! The literals of a program, and how each is rewritten to hold another value.

use std::ops::Range;
use std::time::Duration;

use anyhow::{bail, ensure};
use bench_evidence::options::durations::{DefaultUnit, milliseconds, parse_duration};
use bench_evidence::options::value::ParameterValue;

use super::tokens::{Kind, Language, split_suffix, tokens};
use super::units::{Code, Program, Unit, is_among, words};
use super::{Edit, File};

/// A literal, or a product of literals such as `200 * time.Millisecond`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Constant {
    /// An index into the program's files.
    pub(crate) file: usize,
    pub(crate) span: Range<usize>,
    pub(crate) line: usize,
    /// The name to which its line assigns it.
    pub(crate) name: Option<String>,
    pub(crate) form: Form,
    /// Whether it is an argument of an annotation, a decorator or an attribute.
    pub(crate) is_in_annotation: bool,
    /// Whether it is an index, a count of arguments or a radix. Such a number has no name, and is no duration.
    pub(crate) is_structural: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Form {
    /// An expression that is a duration, and the text around a number of milliseconds that can replace it.
    Duration { ms: f64, around: [&'static str; 2] },
    Number {
        value: f64,
        unit: Option<Unit>,
        may_be_fraction: bool,
        needs_point: bool,
        suffix: String,
    },
    /// A string, or a truth value.
    Word(String),
}

/// Words in the name of a number that may be a duration, although its unit is unknown.
const TIME_WORDS: &str =
    "interval timeout delay period tick frequency wait sleep duration heartbeat linger";

/// Lists the constants of `files`, in order.
pub(crate) fn scan(files: &[File]) -> Vec<Constant> {
    let texts: Vec<String> = files.iter().map(File::searchable).collect();
    let code = |(file, text): (&File, _)| Code {
        language: file.language,
        tokens: tokens(text, file.language),
    };
    let program = Program::new(
        files
            .iter()
            .zip(texts.iter().map(String::as_str))
            .map(code)
            .collect(),
    );
    let mut constants = Vec::new();
    for (file, code) in program.files.iter().enumerate() {
        let mut index = 0;
        while index < code.tokens.len() {
            if let Some(default) = default_of_argument(&program, file, index) {
                constants.push(default);
                index += 1;
                continue;
            }

            let (end, form) = read(&program, file, index);
            if let Some(form) = form {
                let first = &code.tokens[index];
                let is_structural =
                    matches!(form, Form::Number { .. }) && code.is_structural(index);
                let owner = if is_structural {
                    None
                } else {
                    code.owner(index)
                };
                constants.push(Constant {
                    file,
                    span: first.span.start..code.tokens[end - 1].span.end,
                    line: first.line,
                    name: owner.map(|at| code.text(at).to_owned()),
                    form,
                    is_in_annotation: code.is_in_annotation(index),
                    is_structural,
                });
            }
            index = end;
        }
    }
    constants
}

/// Reads the token `index` as the default of one of the program's arguments, if it is a plain number, in quotes or not.
fn default_of_argument(program: &Program<'_>, file: usize, index: usize) -> Option<Constant> {
    let code = &program.files[file];
    let token = &code.tokens[index];
    let digits = token.text.trim_matches(['"', '\'', '`']);
    let is_plain = digits
        .chars()
        .all(|letter| letter.is_ascii_digit() || letter == '.');
    if !is_plain || is_among("* /", code.text(index + 1)) {
        return None;
    }
    let value = digits.parse().ok()?;
    let argument = program.argument_with_default(file, index)?;

    let quotes = (token.text.len() - digits.len()) / 2;
    let name = code.owner(argument).map(|at| code.text(at));
    let is_float = digits.contains('.');
    let unit = program
        .unit_of_input(file, argument)
        .or_else(|| implied_seconds(code.language, name?, value));
    Some(Constant {
        file,
        span: token.span.start + quotes..token.span.end - quotes,
        line: token.line,
        name: name.map(str::to_owned),
        form: Form::Number {
            value,
            // The argument itself keeps its unit, so the default must too.
            unit: unit.map(|unit| Unit::fixed(unit.ms)),
            may_be_fraction: is_float || quotes == 0 && code.language.is_script(),
            needs_point: is_float,
            suffix: String::new(),
        },
        is_in_annotation: false,
        is_structural: false,
    })
}

/// Takes a fraction for seconds in Python, which counts in seconds. Nobody waits for a fraction of a millisecond.
fn implied_seconds(language: Language, name: &str, value: f64) -> Option<Unit> {
    (language == Language::Python && is_time_name(name) && value < 1.0 && value > 0.0)
        .then_some(Unit::fixed(1e3))
}

/// Reads the constant that begins at the token `start`, if there is one. Returns the index after it.
fn read(program: &Program<'_>, file: usize, start: usize) -> (usize, Option<Form>) {
    let code = &program.files[file];
    let (text, size) = (code.text(start), |at: usize| match code.kind(at) {
        Kind::Number(size) | Kind::Unit(size) => Some(size),
        _ => None,
    });
    if code.text(start.wrapping_sub(2)) == "Duration"
        && [text, code.text(start + 3), code.text(start + 5)] == ["new", ",", ")"]
        && let Some((seconds, nanoseconds)) = size(start + 2).zip(size(start + 4))
    {
        return (
            start + 6,
            Some(Form::Duration {
                ms: seconds * 1e3 + nanoseconds / 1e6,
                around: ["from_millis(", ")"],
            }),
        );
    }
    let Some(mut value) = size(start) else {
        let inner = text
            .strip_circumfix('"', '"')
            .filter(|inner| inner.ends_with('s'));
        let duration =
            inner.and_then(|inner| parse_duration(inner, DefaultUnit::Milliseconds).ok());
        let is_word = code.kind(start) == Kind::Text || is_among("true false True False", text);
        let word = (is_word && is_among("= := :", code.before(start)))
            .then(|| Form::Word(text.to_owned()));
        return (
            start + 1,
            duration
                .map(|duration| Form::Duration {
                    ms: milliseconds(duration),
                    around: ["\"", "ms\""],
                })
                .or(word),
        );
    };
    let mut end = start + 1;
    while let Some(factor) = size(end + 1)
        && is_among("* /", code.text(end))
    {
        value = if code.text(end) == "*" {
            value * factor
        } else {
            value / factor
        };
        end += 2;
    }
    if let Some(unit_ms) = (start..end).find_map(|at| code.chrono_literal_ms(at)) {
        return (
            end,
            Some(Form::Duration {
                ms: value * unit_ms,
                around: ["", "ms"],
            }),
        );
    }

    let is_factor = is_among("* / %", code.before(start)) || is_among("* /", code.text(end));
    if (start..end).any(|at| matches!(code.kind(at), Kind::Unit(_))) {
        // Beside a variable, a unit alone only gives that variable its unit.
        let is_duration = !is_factor || end > start + 1 && code.before(start) != "/";
        return (
            end,
            is_duration.then_some(Form::Duration {
                ms: value,
                around: ["", " * time.Millisecond"],
            }),
        );
    }
    // In `2 * interval`, the 2 is no duration.
    let has_go_unit = code
        .product(&mut (start..end))
        .iter()
        .any(|(at, _)| matches!(code.kind(*at), Kind::Unit(_)));
    let may_be_duration =
        (!is_factor || has_go_unit && value >= 10.0) && !code.is_structural(start);
    let (digits, suffix) = split_suffix(text);
    let is_float = digits.contains(['.', 'e', 'E']) || suffix.starts_with('f');
    let unit = may_be_duration
        .then(|| {
            program
                .unit(file, start..end, &mut Vec::new())
                .or_else(|| implied_seconds(code.language, code.text(code.owner(start)?), value))
        })
        .flatten();
    let is_untyped = code.language.is_script() || code.language == Language::Other(true, "#");
    (
        end,
        Some(Form::Number {
            value,
            unit,
            may_be_fraction: is_float || is_untyped,
            needs_point: is_float,
            suffix: suffix.to_owned(),
        }),
    )
}

fn is_time_name(name: &str) -> bool {
    let words = words(name);
    words.iter().any(|word| is_among(TIME_WORDS, word))
        && !words
            .iter()
            .any(|word| is_among("count retries size code error ticks", word))
}

impl Constant {
    /// Returns the constant in milliseconds, if its unit is known.
    pub(crate) fn ms(&self) -> Option<f64> {
        match &self.form {
            Form::Duration { ms, .. } => Some(*ms),
            Form::Number { value, unit, .. } => Some(value * unit.as_ref()?.ms),
            Form::Word(_) => None,
        }
    }

    /// Returns the value of a positive number whose unit is unknown.
    pub(crate) fn bare_number(&self) -> Option<f64> {
        match self.form {
            Form::Number {
                value, unit: None, ..
            } if value > 0.0 && !self.is_structural => Some(value),
            _ => None,
        }
    }

    /// Returns the constant as a value of the same type as `like`. Durations are whole milliseconds.
    pub(crate) fn get(&self, like: &ParameterValue) -> Option<ParameterValue> {
        match (&self.form, like) {
            (Form::Word(text), _) if text.ends_with(['"', '\'', '`']) => {
                Some(ParameterValue::typed(text.trim_matches(['"', '\'', '`'])))
            }
            (Form::Word(truth), _) => Some(ParameterValue::word(truth.to_lowercase())),
            (Form::Number { value, .. }, ParameterValue::Number(_)) => {
                Some(ParameterValue::number(*value))
            }
            // 0.07 s is not exactly 70 ms.
            _ => self
                .ms()
                .filter(|ms| (ms - ms.round()).abs() < 1e-6)
                .map(|ms| ParameterValue::Duration(Duration::from_millis(ms.round() as u64))),
        }
    }

    /// Returns whether the constant could be a batch timeout. Shorter times poll, and longer ones outlast a run.
    pub(crate) fn is_candidate(&self) -> bool {
        match (self.ms(), &self.form) {
            (Some(ms), _) => (2.0..=30_000.0).contains(&ms),
            (None, Form::Number { value, .. }) => {
                *value > 0.0 && self.name.as_deref().is_some_and(is_time_name)
            }
            _ => false,
        }
    }

    /// Takes the constant as a count of units of `ms` milliseconds, as the user has said.
    pub(crate) fn with_unit(mut self, ms: f64) -> Constant {
        if let Form::Number { unit, .. } = &mut self.form {
            *unit = unit
                .take()
                .filter(|unit| unit.ms == ms)
                .or(Some(Unit::fixed(ms)));
        }
        self
    }

    /// Returns the edits that multiply the constant by `factor`. A whole number stays one, of at least 1.
    pub(crate) fn scaled(&self, factor: f64) -> anyhow::Result<Vec<Edit>> {
        match (&self.form, self.ms()) {
            (Form::Number { value, .. }, ms) if factor >= 1.0 || ms.is_none() => {
                let scaled = factor * value;
                self.set(&ParameterValue::number(if value.fract() == 0.0 {
                    scaled.ceil()
                } else {
                    scaled
                }))
            }
            (_, ms) => {
                let scaled_ms = (factor * ms.unwrap_or_default()).max(1.0);
                self.set(&ParameterValue::Duration(Duration::from_millis(
                    scaled_ms as u64,
                )))
            }
        }
    }

    /// Returns the edits after which the constant has `value`.
    ///
    /// # Errors
    /// If the constant's type cannot hold the value exactly.
    pub(crate) fn set(&self, value: &ParameterValue) -> anyhow::Result<Vec<Edit>> {
        let edit = |text: String| Edit {
            file: self.file,
            span: self.span.clone(),
            text,
        };
        let text = match (&self.form, value) {
            (
                Form::Duration {
                    around: [before, after],
                    ..
                },
                ParameterValue::Duration(duration),
            ) => {
                format!("{before}{}{after}", milliseconds(*duration))
            }
            (Form::Duration { .. }, _) => {
                bail!("it is a duration, and {value} is none; write a unit, as in 50ms")
            }
            (Form::Word(old), ParameterValue::Word(word))
                if is_among("true false", &word.to_lowercase())
                    && !old.ends_with(['"', '\'', '`']) =>
            {
                let word = word.to_lowercase();
                if old.starts_with(['T', 'F']) {
                    word[..1].to_uppercase() + &word[1..]
                } else {
                    word
                }
            }
            (Form::Word(old), _) if old.ends_with(['"', '\'', '`']) => {
                serde_json::Value::from(value.to_string()).to_string()
            }
            (Form::Word(_), _) => bail!("it is true or false, and cannot be {value}"),
            (Form::Number { .. }, ParameterValue::Word(word)) => {
                bail!("it is a number, and cannot be {word}")
            }
            (
                Form::Number {
                    unit,
                    may_be_fraction,
                    needs_point,
                    suffix,
                    ..
                },
                _,
            ) => {
                let size = value.size().unwrap_or_default();
                let unit = match value {
                    ParameterValue::Duration(_) => unit.clone().ok_or_else(|| {
                        let name = self.name.as_deref().unwrap_or("NAME");
                        anyhow::anyhow!(
                            "its unit is unknown; add :ms or :s to its --vary. If it is a count, such as a \
                             fan-out, replace --vary with --param {name}=2,5,24"
                        )
                    })?,
                    _ => Unit::fixed(1.0),
                };
                // Dividing by 0.001 would not be exact.
                let number = if unit.ms < 1.0 {
                    size * unit.ms.recip().round()
                } else {
                    size / unit.ms
                };
                if number.fract() != 0.0 && !may_be_fraction {
                    let whole = if unit.ms == 1e3 {
                        "whole seconds"
                    } else {
                        "whole numbers"
                    };
                    ensure!(
                        unit.rescale.is_some(),
                        "it holds only {whole}, and {value} would be rounded; give {whole}, or change its type"
                    );
                    return Ok([
                        vec![edit(format!("{size}{suffix}"))],
                        unit.rescale.unwrap_or_default(),
                    ]
                    .concat());
                }
                format!(
                    "{number}{}{suffix}",
                    if *needs_point && number.fract() == 0.0 {
                        ".0"
                    } else {
                        ""
                    }
                )
            }
        };
        Ok(vec![edit(text)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the code once for each candidate, with that one set to 250 ms.
    fn rewritten(name: &str, code: &str) -> Vec<String> {
        let files = [File::new(name.into(), code.into()).unwrap()];
        let set = |constant: Constant| match constant
            .set(&ParameterValue::Duration(Duration::from_millis(250)))
        {
            Ok(edits) => {
                String::from_utf8(files[0].edited(&edits.iter().collect::<Vec<_>>())).unwrap()
            }
            Err(error) => error.to_string(),
        };
        scan(&files)
            .into_iter()
            .filter(Constant::is_candidate)
            .map(set)
            .collect()
    }

    #[test]
    fn a_timeout_keeps_its_unit_and_its_type() {
        for (name, code, expected) in [
            (
                "a.go",
                "NewBatcher(200 * time.Millisecond)",
                "NewBatcher(250 * time.Millisecond)",
            ),
            (
                "a.go",
                "time.NewTicker(time.Second)",
                "time.NewTicker(250 * time.Millisecond)",
            ),
            (
                "a.go",
                "time.Sleep(time.Second / 2)",
                "time.Sleep(250 * time.Millisecond)",
            ),
            (
                "a.go",
                "const SyncMs = 80\nf(time.Millisecond * SyncMs)",
                "const SyncMs = 250\nf(time.Millisecond * SyncMs)",
            ),
            (
                "a.go",
                "var n int = 1\nf(time.Duration(n) * time.Second)",
                "var n int = 250\nf(time.Duration(n) * time.Millisecond)",
            ),
            (
                "a.go",
                "go s.every(90)\nfunc (s *S) every(n int) { f(time.Duration(n) * time.Millisecond) }",
                "go s.every(250)\nfunc (s *S) every(n int) { f(time.Duration(n) * time.Millisecond) }",
            ),
            (
                "a.go",
                "d, _ := time.ParseDuration(\"1s\")",
                "d, _ := time.ParseDuration(\"250ms\")",
            ),
            (
                "a.rs",
                "sleep(Duration::from_secs(1));",
                "sleep(Duration::from_millis(250));",
            ),
            (
                "a.rs",
                "Duration::from_secs_f64(1.0)",
                "Duration::from_secs_f64(0.25)",
            ),
            (
                "a.rs",
                "Duration::new(0, 500_000_000)",
                "Duration::from_millis(250)",
            ),
            (
                "a.rs",
                "const T: u32 = 9_000u32;\nDuration::from_micros(T as u64)",
                "const T: u32 = 250000u32;\nDuration::from_micros(T as u64)",
            ),
            (
                "a.rs",
                "if last.elapsed().as_millis() > 300 {",
                "if last.elapsed().as_millis() > 250 {",
            ),
            (
                "a.rs",
                "let t = var(\"T\")\n.unwrap_or(300);\nfrom_millis(t)",
                "let t = var(\"T\")\n.unwrap_or(250);\nfrom_millis(t)",
            ),
            (
                "a.py",
                "await asyncio.sleep(1)",
                "await asyncio.sleep(0.25)",
            ),
            (
                "a.py",
                "T = 150\ntime.sleep(T / 1000)",
                "T = 250\ntime.sleep(T / 1000)",
            ),
            (
                "a.py",
                "class B:\n def __init__(self, f, t):\n  self.p = t\n  sleep(self.p)\nB(f, 2)",
                "class B:\n def __init__(self, f, t):\n  self.p = t\n  sleep(self.p)\nB(f, 0.25)",
            ),
            (
                "a.py",
                "WAIT = .5\nsleep(WAIT * 2)",
                "WAIT = 0.25\nsleep(WAIT * 2)",
            ),
            (
                "a.js",
                "setInterval(() => {\n f(a, b)\n}, 2 * 100)",
                "setInterval(() => {\n f(a, b)\n}, 250)",
            ),
            (
                "a.js",
                "const nap = (t) => new Promise(r => setTimeout(r, t))\nawait nap(75)",
                "const nap = (t) => new Promise(r => setTimeout(r, t))\nawait nap(250)",
            ),
            (
                "a.c",
                "#define FLUSH 100000\nusleep(FLUSH);",
                "#define FLUSH 250000\nusleep(FLUSH);",
            ),
        ] {
            assert_eq!(rewritten(name, code), [expected], "{code}");
        }
    }

    #[test]
    fn the_timers_of_java_dotnet_and_elixir_count_milliseconds() {
        for (name, code) in [
            (
                "A.java",
                "pool.scheduleAtFixedRate(A::tick, 50, 300, TimeUnit.MILLISECONDS);",
            ),
            (
                "A.java",
                "long T = 300L;\npool.schedule(() -> { f(a, b); }, T, MILLISECONDS);",
            ),
            (
                "A.java",
                "java.util.concurrent.TimeUnit.MILLISECONDS.sleep(300);",
            ),
            ("A.java", "Duration.of(300, ChronoUnit.MILLIS)"),
            ("A.java", "timer.schedule(task, 50, 300);"),
            (
                "A.java",
                "new B(4, 300);\nclass B {\nB(int size, final long pause) {\nThread.sleep(pause); } }",
            ),
            ("A.cs", "new Timer(Tick, null, 50, 300);"),
            (
                "A.cs",
                "[Job(300)]\nclass JobAttribute {\npublic JobAttribute(long intervalMillis)\n{ } }",
            ),
            (
                "a.ex",
                "@gossip 300\nProcess.send_after(self(), :tick, @gossip)",
            ),
            ("a.ex", "receive do\nafter\n300 -> flush()\nend"),
        ] {
            assert_eq!(rewritten(name, code), [code.replace("300", "250")]);
        }
    }

    #[test]
    fn the_literals_and_types_of_chrono_give_the_unit() {
        for code in [
            "sleep_for(300ms);",
            "ready.wait_for(lock, 300ms);",
            "auto kFlush = 300ms;",
            "std::chrono::milliseconds every{300};",
            "milliseconds every(300);",
            "sleep_for(milliseconds{300});",
            "int k = 300;\nsleep_for(milliseconds{k});",
        ] {
            assert_eq!(rewritten("a.cpp", code), [code.replace("300", "250")]);
        }
        assert_eq!(
            rewritten("a.cpp", "sleep_for(0.5s);"),
            ["sleep_for(250ms);"]
        );
        assert_eq!(
            rewritten("a.cpp", "f(chrono::seconds(1));"),
            ["f(chrono::milliseconds(250));"]
        );
        assert_eq!(rewritten("a.cpp", "std::vector<int> slots(300u);"), [""; 0]);
    }

    #[test]
    fn whole_seconds_become_milliseconds_and_the_first_delay_keeps_its_length() {
        for (code, expected) in [
            (
                "scheduleAtFixedRate(f, 2, 1, TimeUnit.SECONDS)",
                "scheduleAtFixedRate(f, 2000, 250, TimeUnit.MILLISECONDS)",
            ),
            (
                "int T = 1;\nscheduleAtFixedRate(f, T, T, TimeUnit.SECONDS)",
                "int T = 250;\nscheduleAtFixedRate(f, T, T, TimeUnit.MILLISECONDS)",
            ),
            (
                "SECONDS.sleep(1)",
                "java.util.concurrent.TimeUnit.MILLISECONDS.sleep(250)",
            ),
            ("Duration.ofSeconds(1)", "Duration.ofMillis(250)"),
            ("TimeSpan.FromSeconds(1)", "TimeSpan.FromMilliseconds(250)"),
        ] {
            assert_eq!(rewritten("A.java", code), [expected]);
        }

        let unknown_delay = "scheduleAtFixedRate(f, jitter(), 1, TimeUnit.SECONDS)";
        assert!(rewritten("A.java", unknown_delay)[0].contains("would be rounded"));
    }

    #[test]
    fn the_default_of_an_argument_is_a_candidate_and_its_index_is_none() {
        for (name, code) in [
            (
                "a.js",
                "const interval = parseInt(process.argv[2] ?? '300', 10);\nsetInterval(f, interval)",
            ),
            (
                "a.js",
                "setInterval(f, Number(process.argv.slice(2)[0] || `300`))",
            ),
            (
                "a.js",
                "const delay = argv.length > 2 ? Number(argv[2]) : 300\nsetTimeout(f, delay)",
            ),
            (
                "a.py",
                "DELAY = int(sys.argv[1] if len(sys.argv) > 1 else '300')\nsleep(DELAY / 1000)",
            ),
            (
                "a.py",
                "DELAY = int(sys.argv[1]) if len(sys.argv) > 1 else 300\nsleep(DELAY / 1000)",
            ),
            (
                "a.rs",
                "let delay: u64 = env::args()\n.nth(1)\n.unwrap_or(\"300\".into())\n.parse()?;\nfrom_millis(delay)",
            ),
            (
                "a.rs",
                "let delay = args.get(1).map_or(\"300\", |a| a).parse()?;\nfrom_millis(delay)",
            ),
            (
                "a.rs",
                "from_millis(args().nth(1).unwrap_or_else(|| \"300\".into()).parse().unwrap())",
            ),
            (
                "a.go",
                "waitMs := \"300\"\nif len(os.Args) > 1 {\nwaitMs = os.Args[1]\n}",
            ),
            (
                "A.java",
                "int delay = Integer.parseInt(args.length > 1 ? args[1] : \"300\");\nThread.sleep(delay);",
            ),
            ("a.js", "start(args, { delayMs: 300 })"),
            ("a.c", "int delay_ms = argc > 1 ? atoi(argv[1]) : 300;"),
        ] {
            assert_eq!(
                rewritten(name, code),
                [code.replace("300", "250")],
                "{code}"
            );
        }

        for (name, code) in [
            ("a.go", "interval, _ := time.ParseDuration(os.Args[1])"),
            ("a.go", "interval := parse(flag.Arg(1))"),
            ("a.rs", "let interval = env::args().skip(1).next();"),
            ("a.py", "interval = settings[2]"),
            ("a.ex", "interval = Enum.at(args, 1)"),
        ] {
            assert_eq!(rewritten(name, code), [""; 0], "{code}");
        }
    }

    #[test]
    fn nothing_is_rounded_or_guessed() {
        assert!(
            rewritten("a.rs", "if last.elapsed().as_secs() >= 1 {")[0]
                .contains("250ms would be rounded")
        );
        assert!(
            rewritten(
                "a.rs",
                "const T: u64 = 1;\nf(Duration::from_secs(T), ticks / T)"
            )[0]
            .contains("would be rounded")
        );
        assert!(
            rewritten("a.py", "INTERVAL = 5\nlibrary.repeat(INTERVAL)")[0]
                .contains("add :ms or :s")
        );
    }

    #[test]
    fn counts_factors_and_comments_are_no_durations() {
        let code = "// 5 * time.Second\nconst retryCount = 5\nf(time.Duration(rand.Intn(50)) * time.Millisecond, d / time.Second)";
        assert_eq!(rewritten("a.go", code), [""; 0]);
    }
}
