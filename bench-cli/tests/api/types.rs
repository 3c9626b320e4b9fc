//! The types of public items that contain a length. The lists of names do not notice when such a type changes.

use bench_cli::plot::{PICTURES, PlotKind};
use bench_cli::report::run_page::RunPage;

const _: fn(&RunPage<'_>) -> [(&'static str, String); 4] = |page| page.files();

#[test]
fn the_pictures_are_the_first_five_plots() {
    let pictures: [PlotKind; 5] = PICTURES;
    let names = [
        "latency-fit",
        "msgs-per-op",
        "frontier",
        "latency-distribution",
        "effects",
    ];
    assert_eq!(pictures.map(|(name, ..)| name), names);
}
