//! Writes plots as SVG, PNG or PDF. Rendering uses only the bundled font.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::{Arc, LazyLock};

use anyhow::{Context as _, anyhow, ensure};
use bench_data::spec::names::distinct;
use bench_evidence::options::usage::UsageError;
use krilla::Document;
use krilla::geom::Size;
use krilla::page::PageSettings;
use krilla_svg::{SurfaceExt as _, SvgSettings};
use resvg::tiny_skia::{Pixmap, Transform};
use resvg::usvg::fontdb::{Database, Source};
use resvg::usvg::{Options, Tree};

use super::canvas::{has_glyph, without_notes};
use super::style::{BOLD, FAMILY, REGULAR};

/// Writes the plot in the format of the file's extension: `.svg`, `.png` or `.pdf`. A file that has this plot already is
/// left alone.
///
/// # Errors
/// If the extension is none of these, or the file cannot be written.
pub fn write(svg: &str, path: &Path) -> anyhow::Result<()> {
    let bytes = encode(svg, Format::from_path(path)?)?;
    if has_content(path, &bytes) {
        return Ok(());
    }
    std::fs::write(path, bytes).with_context(|| format!("cannot write {}", path.display()))
}

/// Returns whether `path` has what [`write()`] would write to it.
pub fn is_written(svg: &str, path: &Path) -> bool {
    path.is_file()
        && Format::from_path(path)
            .is_ok_and(|format| encode(svg, format).is_ok_and(|bytes| has_content(path, &bytes)))
}

fn encode(svg: &str, format: Format) -> anyhow::Result<Vec<u8>> {
    match format {
        Format::Svg => Ok(svg.as_bytes().to_vec()),
        Format::Png => png(svg),
        Format::Pdf => pdf(svg),
    }
}

fn has_content(path: &Path, bytes: &[u8]) -> bool {
    // Reading a named pipe would block.
    path.is_file() && std::fs::read(path).is_ok_and(|stored| stored == bytes)
}

/// Returns a warning if PNG and PDF files of these plots would have boxes in place of characters.
pub fn font_warning<'a>(svgs: impl IntoIterator<Item = &'a str>) -> Option<String> {
    const MAX_SHOWN: usize = 12;
    let missing = distinct(svgs.into_iter().flat_map(missing_glyphs));
    let missing: String = missing.into_iter().take(MAX_SHOWN).collect();
    (!missing.is_empty()).then(|| {
        format!(
            "the font of PNG and PDF plots lacks {missing}, so they show boxes; use an SVG file, or \
             other characters in the title and the names"
        )
    })
}

fn missing_glyphs(svg: &str) -> Vec<char> {
    let svg = without_notes(svg);
    let lines = svg.lines().filter(|line| !line.is_ascii());
    lines
        .flat_map(str::chars)
        .filter(|&letter| !has_glyph(letter))
        .collect()
}

/// Checks that a plot may be written to the user's `path`. An existing file may be overwritten only if it is
/// empty or an SVG, PNG or PDF.
///
/// # Errors
/// [`UsageError`] for an unknown extension; another error if `path` is a folder or must not be overwritten.
pub fn check_output(path: &Path) -> anyhow::Result<()> {
    Format::from_path(path)?;
    ensure!(
        !path.is_dir(),
        "{} is a folder; give the name of a file in it",
        path.display()
    );
    let mut start = Vec::new();
    match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        file => file.and_then(|file| file.take(SNIFF_BYTES).read_to_end(&mut start)),
    }
    .with_context(|| format!("cannot read {}, which would be replaced", path.display()))?;
    let is_svg = || String::from_utf8_lossy(&start).contains("<svg");
    ensure!(
        start.is_empty()
            || start.starts_with(PNG_SIGNATURE)
            || start.starts_with(PDF_SIGNATURE)
            || is_svg(),
        "{} is not a plot, and a plot does not replace it; give another name, or remove it",
        path.display()
    );
    Ok(())
}

const PNG_SIGNATURE: &[u8] = b"\x89PNG\r\n\x1a\n";
const PDF_SIGNATURE: &[u8] = b"%PDF-";
/// The number of bytes to read to detect a file's format. It allows for declarations and comments before an
/// SVG's root element.
const SNIFF_BYTES: u64 = 4096;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Svg,
    Png,
    Pdf,
}

impl Format {
    fn from_path(path: &Path) -> Result<Format, UsageError> {
        let extension = path
            .extension()
            .map(|extension| extension.to_ascii_lowercase());
        match extension.as_ref().and_then(|extension| extension.to_str()) {
            Some("svg") => Ok(Format::Svg),
            Some("png") => Ok(Format::Png),
            Some("pdf") => Ok(Format::Pdf),
            _ => Err(UsageError::new(format!(
                "{} should end in .svg, .png or .pdf",
                path.display()
            ))),
        }
    }
}

/// PNG pixels per SVG pixel in a plot for a screen.
const SCREEN_SCALE: f32 = 2.0;
/// The resolution of a plot for a paper.
const PRINT_DPI: f32 = 600.0;
/// PNG pixels per SVG pixel in such a plot. SVG has 96 dpi.
const PRINT_SCALE: f32 = PRINT_DPI / 96.0;
const METRES_PER_INCH: f32 = 0.0254;

/// Rasterises the plot, at print resolution if its size is in millimetres, and unscaled if it has the unit `px`.
fn png(svg: &str) -> anyhow::Result<Vec<u8>> {
    let tree = parse(svg)?;
    let root = svg.split('>').next().unwrap_or_default();
    let is_for_print = root.contains("mm\"");
    let scale = if is_for_print {
        PRINT_SCALE
    } else if root.contains("px\"") {
        1.0
    } else {
        SCREEN_SCALE
    };
    let scaled = |length: f32| (length * scale).ceil() as u32;
    let mut pixels = white_pixels(scaled(tree.size().width()), scaled(tree.size().height()))
        .context("the plot is too large")?;
    resvg::render(
        &tree,
        Transform::from_scale(scale, scale),
        &mut pixels.as_mut(),
    );
    encode_opaque(&pixels, is_for_print.then_some(PRINT_DPI))
        .context("the plot cannot be written as PNG")
}

fn white_pixels(width: u32, height: u32) -> Option<Pixmap> {
    let mut pixels = Pixmap::new(width, height)?;
    // `Pixmap::fill` would set one pixel at a time.
    pixels.data_mut().fill(u8::MAX);
    Some(pixels)
}

/// Unlike [`Pixmap::encode_png`], neither demultiplies a copy nor tries every filter on each row. With `dpi`, a word
/// processor or LaTeX shows the picture at its intended size.
fn encode_opaque(pixels: &Pixmap, dpi: Option<f32>) -> Result<Vec<u8>, png::EncodingError> {
    let mut bytes = Vec::new();
    let mut encoder = png::Encoder::new(&mut bytes, pixels.width(), pixels.height());
    encoder.set_color(png::ColorType::Rgba);
    if let Some(dpi) = dpi {
        let per_metre = (dpi / METRES_PER_INCH).round() as u32;
        encoder.set_pixel_dims(Some(png::PixelDimensions {
            xppu: per_metre,
            yppu: per_metre,
            unit: png::Unit::Meter,
        }));
    }
    // Filters do not pay on areas of one colour.
    encoder.set_filter(png::Filter::NoFilter);
    let mut writer = encoder.write_header()?;
    writer.write_image_data(pixels.data())?;
    writer.finish()?;
    Ok(bytes)
}

/// Parses an SVG without its tooltips.
fn parse(svg: &str) -> anyhow::Result<Tree> {
    let fontdb = Arc::clone(&FONTS);
    let options = Options {
        font_family: FAMILY.to_owned(),
        fontdb,
        ..Options::default()
    };
    Tree::from_str(&without_notes(svg), &options).context("the plot cannot be rendered")
}

/// The font database. It holds only the bundled font, so that output does not depend on the system's fonts.
static FONTS: LazyLock<Arc<Database>> = LazyLock::new(|| {
    let mut fonts = Database::new();
    for font in [REGULAR, BOLD] {
        fonts.load_font_source(Source::Binary(Arc::new(font)));
    }
    fonts.set_sans_serif_family(FAMILY);
    Arc::new(fonts)
});

/// An inch has 72 points and 96 SVG pixels.
const POINTS_PER_PIXEL: f32 = 72.0 / 96.0;

/// Converts the plot to a one-page PDF of the same size, with searchable text.
fn pdf(svg: &str) -> anyhow::Result<Vec<u8>> {
    let tree = parse(svg)?;
    let size = Size::from_wh(
        tree.size().width() * POINTS_PER_PIXEL,
        tree.size().height() * POINTS_PER_PIXEL,
    );
    let size = size.context("the plot has no size")?;
    let mut document = Document::new();
    let mut page = document.start_page_with(PageSettings::new(size));
    let mut surface = page.surface();
    surface
        .draw_svg(&tree, size, SvgSettings::default())
        .context("the plot cannot be drawn as PDF")?;
    surface.finish();
    page.finish();
    document
        .finish()
        .map_err(|error| anyhow!("the plot cannot be written as PDF: {error:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_characters_cause_a_warning() {
        assert_eq!(
            font_warning(["<text>Größe, Привет, λ ± 10\u{2009}000 − R²</text>"]),
            None
        );
        assert!(
            font_warning(["<text>批量</text>", "<text>量</text>"])
                .unwrap()
                .contains("lacks 批量, so")
        );
    }

    #[test]
    fn a_png_has_translucent_shapes_on_white() {
        let svg = "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"2\" height=\"1\">\
                   <rect width=\"1\" height=\"1\" fill=\"red\" opacity=\"0.2\"/></svg>";
        let pixels = Pixmap::decode_png(&png(svg).unwrap()).unwrap();
        let row = [
            [255, 204, 204, 255],
            [255, 204, 204, 255],
            [255; 4],
            [255; 4],
        ]
        .concat();
        assert_eq!(pixels.data(), row.repeat(2));
    }

    #[test]
    fn only_a_png_for_print_stores_its_resolution() {
        let width_in_mm = |width: &str| {
            let svg = format!(
                "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"1\"/>"
            );
            let bytes = png(&svg).unwrap();
            let reader = png::Decoder::new(io::Cursor::new(bytes))
                .read_info()
                .unwrap();
            let per_metre = reader.info().pixel_dims?.xppu;
            Some(1000 * reader.info().width / per_metre)
        };
        assert_eq!(width_in_mm("84mm"), Some(84));
        assert_eq!(width_in_mm("840px"), None);
    }

    #[test]
    fn a_pdf_has_the_size_of_its_drawing() {
        let svg = "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"84mm\" height=\"10mm\" viewBox=\"0 0 84 10\">\
                   <text x=\"1\" y=\"8\">hub</text></svg>";
        let document = pdf(svg).unwrap();
        let text = String::from_utf8_lossy(&document);
        let size = text
            .split("/MediaBox")
            .nth(1)
            .and_then(|rest| rest.split(']').next());
        assert!(
            text.starts_with("%PDF-") && size.is_some_and(|size| size.contains(" 238.")),
            "{size:?}"
        );
        assert!(pdf("no svg").is_err());
    }

    #[test]
    fn the_same_plot_gives_the_same_pdf() {
        let svg = "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"90\" height=\"30\"><text y=\"12\">hub</text>\
                   <text y=\"26\" font-weight=\"bold\">tree</text></svg>";
        let first = pdf(svg).unwrap();
        assert!((0..8).all(|_| pdf(svg).unwrap() == first));
    }
}
