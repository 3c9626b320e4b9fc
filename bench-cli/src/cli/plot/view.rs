//! The flags that choose what a figure and its table show. They change no stored result and no gate.

use bench_data::record::Metric;
use bench_evidence::errln;
use bench_evidence::options::usage::UsageError;
use bench_report::plot::clipping::ViewRange;
use bench_report::plot::page::{Height, Page, Width};
use bench_report::plot::rename::Rename;
use bench_report::plot::{Choices, MetricSelection};
use clap::Args;

#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "What the figure shows")]
pub(super) struct ViewArgs {
    /// Show only these metrics: median, steady, p95, p99, max, msgs, bytes, busiest or hops
    ///
    /// steady is the steady-state median. One metric gives one chart, or a grid of charts if further parameters vary.
    /// [default: median,max; with msgs in trade-off and in tables; steady or else median in slopes]
    #[arg(long, value_name = "LIST", conflicts_with = "all_quantiles")]
    #[arg(value_delimiter = ',', value_parser = MetricSelection::parse_item)]
    pub y: Vec<Metric>,
    /// Show only these series, such as hub,tree
    ///
    /// A part of a name, such as "fanout 2", or the name of a sweep chooses all series that have it. Repeatable.
    #[arg(long, value_name = "LIST")]
    series: Vec<String>,
    /// Rename a series, a part of its name such as "fanout 2", or one of several sweeps; repeatable
    #[arg(long, value_name = "OLD=NEW")]
    pub rename: Vec<Rename>,
    /// Replace the title
    #[arg(long, value_name = "TEXT", conflicts_with = "no_title", value_parser = parse_title)]
    title: Option<&'static str>,
    /// Leave out the title, and the footer with the settings of the runs
    #[arg(long)]
    no_title: bool,
    /// Leave out the limits, the stars, and whether a row has passed
    ///
    /// With --format markdown, print the whole grid of each sweep.
    #[arg(long)]
    pub no_limits: bool,
    /// Put the batch timeout, or the parameter of --x, on a logarithmic axis
    #[arg(long)]
    log_x: bool,
    /// Put the latencies and the messages on logarithmic axes
    #[arg(long)]
    pub log_y: bool,
    /// Show only this part of the horizontal axis, such as 0..1000; the fits stay as they are
    #[arg(
        long,
        value_name = "FROM..TO",
        allow_hyphen_values = true,
        conflicts_with = "versions"
    )]
    x_range: Option<ViewRange>,
    /// Show only this part of the vertical axis; the metrics must have one unit
    #[arg(
        long,
        value_name = "FROM..TO",
        allow_hyphen_values = true,
        conflicts_with = "versions"
    )]
    y_range: Option<ViewRange>,
    /// Width of a figure, such as 1200px, or 84mm, 17.8cm or 3.3in on paper (600 dpi)
    #[arg(long, value_name = "WIDTH")]
    width: Option<Width>,
    /// Height of a figure, such as 600px, or 60mm with a width on paper [default: what the contents need]
    #[arg(long, value_name = "HEIGHT")]
    height: Option<Height>,
    /// Size of most text on paper, in points; the smallest text has at least 6 points [default: 8]
    #[arg(long, value_name = "POINTS", requires = "width")]
    font_size: Option<f64>,
    /// Leave other people's solutions out of the frontier
    #[arg(long)]
    pub no_others: bool,
    /// Draw the lines of p95 and p99 too
    #[arg(long)]
    all_quantiles: bool,
}

fn parse_title(text: &str) -> Result<&'static str, &'static str> {
    let words: Vec<&str> = text.split_whitespace().collect();
    if words.is_empty() {
        return Err("the title is empty; for a figure without one, use --no-title");
    }
    // A `Page` is `Copy`, so it cannot own its title, which is needed until the command ends anyway.
    Ok(words.join(" ").leak())
}

impl ViewArgs {
    /// Returns whether any of these flags was given, so that the sweep's own files must stay as they are.
    pub fn given(&self) -> bool {
        !self.y.is_empty()
            || !self.series.is_empty()
            || !self.rename.is_empty()
            || self.title.is_some()
            || self.no_title
            || self.no_limits
            || self.log_x
            || self.log_y
            || self.x_range.is_some()
            || self.y_range.is_some()
            || self.width.is_some()
            || self.height.is_some()
            || self.no_others
            || self.all_quantiles
    }

    pub fn warn_of_flags_that_versions_ignore(&self) {
        if !self.y.is_empty() || !self.series.is_empty() || self.log_y {
            errln!(
                "warning: --y, --series and --log-y have no effect on the figure of versions; add --plot trade-off"
            );
        }
    }

    pub fn has_height(&self) -> bool {
        self.height.is_some()
    }

    /// `names_limits` says whether the command has a challenge or a limit.
    pub fn choices(&self, names_limits: bool) -> Result<Choices<'_>, UsageError> {
        Ok(Choices {
            page: self.page()?,
            renames: &self.rename,
            series: &self.series,
            names_limits,
        })
    }

    /// Returns the page layout: a paper's column if `--width` is a length, and the screen otherwise.
    pub fn page(&self) -> Result<Page, UsageError> {
        let page = match self.width {
            None => Page::screen(!self.no_title),
            Some(Width::Pixels(_)) if self.font_size.is_some() => {
                return Err(UsageError::new(
                    "--font-size needs a width on paper, such as --width 84mm; leave it out for a width in pixels",
                ));
            }
            Some(Width::Pixels(pixels)) => Page::screen(!self.no_title).with_pixel_width(pixels),
            Some(Width::Millimetres(width)) => {
                Page::paper(width, self.font_size, !self.no_title).map_err(UsageError::new)?
            }
        };
        let page = page
            .with_height(self.height)
            .map_err(UsageError::new)?
            .with_title(self.title)
            .with_limits(!self.no_limits)
            .with_log_x(self.log_x)
            .with_log_y(self.log_y)
            .with_metrics(MetricSelection::new(&self.y))
            .with_ranges(
                self.x_range.unwrap_or_default(),
                self.y_range.unwrap_or_default(),
            )
            .with_all_quantiles(self.all_quantiles);
        Ok(if self.no_others {
            page.without_others()
        } else {
            page
        })
    }
}
