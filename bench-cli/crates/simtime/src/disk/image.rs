//! The bytes of a file. Holes take no memory, and no time to compare.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt as _, PermissionsExt as _};
use std::path::Path;

use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;

use super::content::{Edit, SECTOR};

/// Linux writes back files in units of this many bytes.
pub(super) const PAGE: usize = 4096;
/// The most pages to copy from a file: 256 MiB.
const MAX_NEW_PAGES: usize = 1 << 16;
static ZEROS: [u8; PAGE] = [0; PAGE];

#[derive(Clone, Debug, Default)]
pub(super) struct Image {
    /// By index. A missing page is zero, and so are all bytes from `len` on.
    pages: BTreeMap<usize, Vec<u8>>,
    len: usize,
}

/// Opens a file whatever its mode, which stays as it is.
pub(super) fn open(path: &Path, is_written: bool) -> io::Result<File> {
    let open = || File::options().read(true).write(is_written).open(path);
    open().or_else(|error| {
        if error.kind() != io::ErrorKind::PermissionDenied {
            return Err(error);
        }
        let permissions = path.metadata()?.permissions();
        fs::set_permissions(path, fs::Permissions::from_mode(permissions.mode() | 0o600))?;
        let file = open();
        fs::set_permissions(path, permissions).and(file)
    })
}

impl Image {
    pub(super) fn from_file(file: &File) -> io::Result<Image> {
        let mut image = Image::default();
        image
            .edits_to(file)?
            .iter()
            .for_each(|edit| image.apply(edit));
        Ok(image)
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    fn page(&self, index: usize) -> &[u8] {
        self.pages.get(&index).map_or(&ZEROS, Vec::as_slice)
    }

    pub(super) fn apply(&mut self, edit: &Edit) {
        match edit {
            Edit::Write { offset, bytes } => self.write(*offset, bytes),
            Edit::Resize(len) => {
                self.pages.split_off(&len.div_ceil(PAGE));
                if let Some(last) = self.pages.get_mut(&(len / PAGE)) {
                    last[len % PAGE..].fill(0);
                }
                self.len = *len;
            }
        }
    }

    pub(super) fn write(&mut self, mut offset: usize, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let (head, rest) = bytes.split_at(bytes.len().min(PAGE - offset % PAGE));
            let page = self
                .pages
                .entry(offset / PAGE)
                .or_insert_with(|| vec![0; PAGE]);
            page[offset % PAGE..][..head.len()].copy_from_slice(head);
            (offset, bytes) = (offset + head.len(), rest);
            self.len = self.len.max(offset);
        }
    }

    /// Returns the edits that turn this image into `file`, with one write for each sector that differs.
    pub(super) fn edits_to(&self, file: &File) -> io::Result<Vec<Edit>> {
        let len = file.metadata()?.len() as usize;
        let mut indices = data_pages(file, self.pages.len() + MAX_NEW_PAGES)?;
        indices.extend(
            self.pages
                .range(..len.div_ceil(PAGE))
                .map(|(index, _)| *index),
        );
        let mut edits = Vec::from_iter((len < self.len).then_some(Edit::Resize(len)));
        let (mut buffer, mut end) = ([0; PAGE], self.len);
        for index in indices {
            let page = &mut buffer[..PAGE.min(len.saturating_sub(index * PAGE))];
            file.read_exact_at(page, (index * PAGE) as u64)?;
            if self.page(index).starts_with(page) {
                continue;
            }
            for (sector, (new, old)) in page
                .chunks(SECTOR)
                .zip(self.page(index).chunks(SECTOR))
                .enumerate()
            {
                if old.starts_with(new) {
                    continue;
                }
                let differs = |at: &usize| new[*at] != old[*at];
                let first = (0..new.len()).find(differs).unwrap_or_default();
                let last = (0..new.len()).rfind(differs).unwrap_or_default();
                let start = index * PAGE + sector * SECTOR;
                edits.push(Edit::Write {
                    offset: start + first,
                    bytes: new[first..=last].to_vec(),
                });
                end = end.max(start + last + 1);
            }
        }
        edits.extend((end < len).then_some(Edit::Resize(len)));
        Ok(edits)
    }

    /// Gives `file`, which has the bytes of `current`, those of this image.
    pub(super) fn store(&self, file: &File, current: &Image) -> io::Result<()> {
        file.set_len(self.len as u64)?;
        for &index in BTreeSet::from_iter(self.pages.keys().chain(current.pages.keys())) {
            let page = &self.page(index)[..PAGE.min(self.len.saturating_sub(index * PAGE))];
            if !current.page(index).starts_with(page) {
                file.write_all_at(page, (index * PAGE) as u64)?;
            }
        }
        Ok(())
    }

    #[cfg(test)]
    pub(super) fn to_vec(&self) -> Vec<u8> {
        let pages: Vec<&[u8]> = (0..self.len.div_ceil(PAGE))
            .map(|index| self.page(index))
            .collect();
        pages.concat()[..self.len].to_vec()
    }
}

/// Returns the indices of the pages that are not holes. Fails if there are more than `max`.
fn data_pages(file: &File, max: usize) -> io::Result<BTreeSet<usize>> {
    let (mut indices, mut end) = (BTreeSet::new(), 0);
    loop {
        let start = match seek(file, SeekFrom::Data(end)) {
            Err(Errno::NXIO) => return Ok(indices),
            start => start?,
        };
        end = seek(file, SeekFrom::Hole(start))?;
        let pages = start as usize / PAGE..(end as usize).div_ceil(PAGE);
        if indices.len() + pages.len() > max {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        indices.extend(pages);
    }
}
