//! Arranges the coefficients of the fitted lines along a further parameter. The other parameters tell the plot's lines apart.

use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::{Fit, Series};
use bench_data::record::Metric;
use bench_data::spec::Parameter;
use bench_data::spec::names::distinct;

use crate::further::SlopeAxis;
use crate::further::{FurtherParameters, count_values, run_of};
use crate::plot::style::{self, Look, MARKERS};
use crate::plot::{PlotInput, axes};
use crate::sentences::equation;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Coefficient {
    Slope,
    Intercept,
}

impl Coefficient {
    pub(super) const ALL: [Coefficient; 2] = [Coefficient::Slope, Coefficient::Intercept];

    pub(super) fn name(self) -> &'static str {
        match self {
            Coefficient::Slope => "slope",
            Coefficient::Intercept => "intercept",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Estimate {
    pub(super) value: f64,
    /// `None` if the runs are too few, as in an equation.
    pub(super) margin: Option<f64>,
}

impl Estimate {
    pub(super) fn ends(self) -> [f64; 2] {
        let margin = self.margin.unwrap_or(0.0);
        [self.value - margin, self.value + margin]
    }
}

/// The fitted line of one series.
#[derive(Clone, Debug)]
pub(super) struct FitPoint {
    /// The value of the further parameter, or else the position of the series among the others.
    pub(super) x: f64,
    pub(super) slope: Estimate,
    pub(super) intercept: Estimate,
    /// The name of the series, and its equation.
    pub(super) description: String,
}

impl FitPoint {
    fn new(x: f64, series: &Series<'_>, latency: Metric, fit: &Fit) -> FitPoint {
        let estimate = |value, margin| Estimate {
            value,
            margin: Rounded::shows_margins(fit).then_some(margin),
        };
        FitPoint {
            x,
            slope: estimate(fit.line.slope, fit.line.slope_margin()),
            intercept: estimate(fit.line.intercept, fit.line.intercept_margin()),
            description: format!(
                "{}\n{}",
                series.name,
                equation::equation(series, latency.label(), fit)
            ),
        }
    }

    pub(super) fn of(&self, coefficient: Coefficient) -> Estimate {
        match coefficient {
            Coefficient::Slope => self.slope,
            Coefficient::Intercept => self.intercept,
        }
    }
}

/// The fits of one latency, for series that differ only in the further parameter.
pub(super) struct EstimateLine {
    /// The latency of the charts that have the line.
    chart: Metric,
    /// Whether this is the steady state, in the charts of the median.
    pub(super) is_beside_median: bool,
    pub(super) look: Look,
    /// By ascending x.
    pub(super) points: Vec<FitPoint>,
}

pub(super) struct Estimates {
    /// The title of the horizontal axis. `None` if no further parameter is numeric, so that the series stand side by side.
    pub(super) parameter_title: Option<String>,
    pub(super) key: Vec<(String, Look)>,
    pub(super) lines: Vec<EstimateLine>,
    /// The names of the series that have no place on an axis of hops.
    pub(super) without_hops: Vec<String>,
}

/// A series that has a line in some chart.
struct Fitted<'f> {
    series: &'f Series<'f>,
    curve: &'f Curve<'f>,
    /// The latencies whose lines are shown.
    latencies: Vec<Metric>,
}

impl Estimates {
    /// Collects the lines of `curves` for the charts of these `latencies`.
    pub(super) fn new(
        content: PlotInput<'_>,
        curves: &[Curve<'_>],
        latencies: &[Metric],
    ) -> Estimates {
        let mut fitted = Vec::new();
        for (series, curve) in content.series.iter().zip(curves) {
            if latencies
                .iter()
                .any(|&latency| curve.line(latency).is_some())
            {
                let latencies = content.page.latencies(curve);
                fitted.push(Fitted {
                    series,
                    curve,
                    latencies,
                });
            }
        }
        let is_against_hops = content.further.on_axis == Some(SlopeAxis::Hops);
        let without_hops = fitted.extract_if(.., |fitted| {
            is_against_hops && fitted.curve.hops().is_none()
        });
        let without_hops = without_hops
            .map(|fitted| fitted.series.name.clone())
            .collect();

        let series: Vec<&Series<'_>> = fitted.iter().map(|fitted| fitted.series).collect();
        let parameter = choose_parameter(content.further, &series);
        let name_of =
            |series: &Series<'_>| content.further.name_without(parameter.as_slice(), series);

        let names = distinct(series.iter().map(|series| name_of(series)));
        let groups: Vec<Vec<&Fitted<'_>>> = (names.iter())
            .map(|name| {
                fitted
                    .iter()
                    .filter(|fitted| name_of(fitted.series) == *name)
                    .collect()
            })
            .collect();
        let first_series: Vec<&Series<'_>> = groups.iter().map(|group| group[0].series).collect();
        let looks = looks(content, &first_series, parameter.as_ref());

        let mut lines = Vec::new();
        for (position, (group, &look)) in (0..).zip(groups.iter().zip(&looks)) {
            let x_of = |fitted: &Fitted<'_>| match &parameter {
                Some(parameter) => parameter.number(run_of(fitted.series)),
                None if is_against_hops => fitted.curve.hops(),
                None => Some(f64::from(position)),
            };
            for &chart in latencies {
                lines.push(EstimateLine {
                    chart,
                    is_beside_median: false,
                    look,
                    points: points(group, chart, x_of),
                });
                if chart == Metric::P50 {
                    lines.push(EstimateLine {
                        chart,
                        is_beside_median: true,
                        look: style::of_steady_state(look.colour),
                        points: points(group, Metric::SteadyP50, x_of),
                    });
                }
            }
        }
        lines.retain(|line| !line.points.is_empty());

        Estimates {
            parameter_title: match parameter {
                Some(parameter) => Some(axes::title_with_unit(
                    &parameter,
                    parameter.unit(run_of(series[0])),
                )),
                None => is_against_hops.then(|| "hops of a typical value".to_owned()),
            },
            without_hops,
            key: names.into_iter().zip(looks).collect(),
            lines,
        }
    }

    pub(super) fn in_chart(&self, latency: Metric) -> impl Iterator<Item = &EstimateLine> {
        self.lines.iter().filter(move |line| line.chart == latency)
    }
}

/// Chooses the parameter of `--x`, or else the numeric one with the most values. Of two with as many, it takes the first.
fn choose_parameter(further: &FurtherParameters, series: &[&Series<'_>]) -> Option<Parameter> {
    let runs: Vec<_> = series.iter().map(|series| run_of(series)).collect();
    (further.all().iter().rev())
        .filter(|parameter| parameter.is_numeric(&runs) && count_values(parameter, series) > 1)
        .filter(|parameter| {
            further
                .on_axis
                .as_ref()
                .is_none_or(|chosen| *chosen == SlopeAxis::Parameter((*parameter).clone()))
        })
        .max_by_key(|parameter| count_values(parameter, series))
        .cloned()
}

fn points(
    group: &[&Fitted<'_>],
    latency: Metric,
    x_of: impl Fn(&Fitted<'_>) -> Option<f64>,
) -> Vec<FitPoint> {
    let mut points = Vec::new();
    for fitted in group {
        let Fitted {
            series,
            curve,
            latencies,
        } = fitted;
        if let Some((x, fit)) = x_of(fitted).zip(curve.line(latency))
            && latencies.contains(&latency)
        {
            points.push(FitPoint::new(x, series, latency, fit));
        }
    }
    points.sort_by(|a, b| a.x.total_cmp(&b.x));
    points
}

/// Returns a look for each of `series`. If several nodes each have a few variants, the colour shows the node, and the
/// marker its variant.
fn looks(content: PlotInput<'_>, series: &[&Series<'_>], on_axis: Option<&Parameter>) -> Vec<Look> {
    let further = content.further;
    let variant_of = |series: &Series<'_>| -> Vec<String> {
        let others = further
            .all()
            .iter()
            .filter(|parameter| Some(*parameter) != on_axis);
        others
            .map(|parameter| further.label(parameter, series))
            .collect()
    };
    let subjects = distinct(series.iter().map(|series| further.subject(series)));
    let variants = distinct(series.iter().map(|series| variant_of(series)));
    if subjects.len() == 1 || !(2..=MARKERS.len()).contains(&variants.len()) {
        let series: Vec<Series<'_>> = series.iter().copied().cloned().collect();
        return content.palette.looks(&series);
    }

    let first_of = |subject: &String| {
        series
            .iter()
            .copied()
            .find(|series| further.subject(series) == *subject)
    };
    let of_subjects = style::of_series(subjects.iter().filter_map(first_of));
    let mut looks = Vec::new();
    for series in series {
        let subject = subjects
            .iter()
            .position(|subject| *subject == further.subject(series));
        let variant = variants
            .iter()
            .position(|variant| *variant == variant_of(series));
        looks.push(Look {
            marker: MARKERS[variant.unwrap_or(0)],
            ..of_subjects[subject.unwrap_or(0)]
        });
    }
    looks
}
