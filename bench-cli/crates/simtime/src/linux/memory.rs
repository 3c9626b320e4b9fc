//! The memory of a traced process.

use std::fs::File;
use std::io::{IoSlice, IoSliceMut};
use std::marker::PhantomData;
use std::os::unix::fs::FileExt as _;

use bytemuck::Pod;
use nix::errno::Errno;
use nix::libc::PATH_MAX;
use nix::sys::ptrace;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

pub const PAGE_SIZE: u64 = 4096;

/// A pointer into a traced process.
#[derive(Debug)]
pub struct Ptr<T>(pub u64, PhantomData<T>);

impl<T> Clone for Ptr<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Ptr<T> {}

impl<T> Ptr<T> {
    pub fn new(address: u64) -> Ptr<T> {
        Ptr(address, PhantomData)
    }

    pub fn is_null(self) -> bool {
        self.0 == 0
    }

    /// Points to the field of type `U` at `offset` bytes.
    pub fn field<U>(self, offset: u64) -> Ptr<U> {
        Ptr::new(self.0.wrapping_add(offset))
    }
}

/// The address space of a thread. Bad addresses fail with `EFAULT`, as in a system call.
#[derive(Clone, Copy, Debug)]
pub struct Memory(pub Pid);

impl Memory {
    pub fn read<T: Pod>(self, from: Ptr<T>) -> nix::Result<T> {
        let mut value = T::zeroed();
        self.read_bytes(from.0, bytemuck::bytes_of_mut(&mut value))
            .map(|()| value)
    }

    /// Reads a value unless the pointer is null.
    pub fn read_optional<T: Pod>(self, from: Ptr<T>) -> nix::Result<Option<T>> {
        if from.is_null() {
            Ok(None)
        } else {
            self.read(from).map(Some)
        }
    }

    pub fn read_slice<T: Pod>(self, from: Ptr<T>, count: usize) -> nix::Result<Vec<T>> {
        let mut values = vec![T::zeroed(); count];
        self.read_bytes(from.0, bytemuck::cast_slice_mut(&mut values))
            .map(|()| values)
    }

    /// Reads a path without its terminating null byte.
    pub fn read_path(self, from: Ptr<u8>) -> nix::Result<Vec<u8>> {
        const CHUNK: u64 = 256;
        let mut path = Vec::new();
        while path.len() < PATH_MAX as usize {
            // Aligned chunks do not reach into the next page, which may be unmapped.
            let next = from.field::<u8>(path.len() as u64);
            let chunk = self.read_slice(next, (CHUNK - next.0 % CHUNK) as usize)?;
            path.extend(chunk.iter().take_while(|byte| **byte != 0));
            if chunk.contains(&0) {
                return Ok(path);
            }
        }
        Err(Errno::ENAMETOOLONG)
    }

    fn read_bytes(self, address: u64, bytes: &mut [u8]) -> nix::Result<()> {
        let len = bytes.len();
        let remote = [RemoteIoVec {
            base: address as usize,
            len,
        }];
        let read = process_vm_readv(self.0, &mut [IoSliceMut::new(bytes)], &remote)?;
        if read == len {
            Ok(())
        } else {
            Err(Errno::EFAULT)
        }
    }

    pub fn write<T: Pod>(self, to: Ptr<T>, value: &T) -> nix::Result<()> {
        self.write_slice(to, std::slice::from_ref(value))
    }

    /// Writes a value unless the pointer is null.
    pub fn write_optional<T: Pod>(self, to: Ptr<T>, value: &T) -> nix::Result<()> {
        if to.is_null() {
            Ok(())
        } else {
            self.write(to, value)
        }
    }

    pub fn write_slice<T: Pod>(self, to: Ptr<T>, values: &[T]) -> nix::Result<()> {
        let bytes: &[u8] = bytemuck::cast_slice(values);
        if self.write_prefix(to.field(0), bytes)? == bytes.len() {
            Ok(())
        } else {
            Err(Errno::EFAULT)
        }
    }

    /// Writes bytes up to the first bad page. Returns their number.
    pub fn write_prefix(self, to: Ptr<u8>, bytes: &[u8]) -> nix::Result<usize> {
        process_vm_writev(
            self.0,
            &[IoSlice::new(bytes)],
            &[RemoteIoVec {
                base: to.0 as usize,
                len: bytes.len(),
            }],
        )
    }

    /// Applies many small changes to code, with one write for each page.
    pub fn patch_code(self, mut patches: Vec<(u64, &[u8])>) -> nix::Result<()> {
        /// Up to this many patches, ptrace is cheaper than opening the file.
        const MAX_SINGLE_PATCHES: usize = 4;
        let is_bulk = patches.len() > MAX_SINGLE_PATCHES;
        let file = is_bulk
            .then(|| {
                File::options()
                    .write(true)
                    .open(format!("/proc/{}/mem", self.0))
                    .ok()
            })
            .flatten();
        patches.sort_unstable();
        for page in patches.chunk_by(|a, b| a.0 / PAGE_SIZE == b.0 / PAGE_SIZE) {
            if let (Some(file), Some(&(start, _)), Some((last, bytes))) =
                (&file, page.first(), page.last())
                && let Ok(mut code) =
                    self.read_slice(Ptr::<u8>::new(start), (last - start) as usize + bytes.len())
            {
                for (address, bytes) in page {
                    code[(address - start) as usize..][..bytes.len()].copy_from_slice(bytes);
                }
                // Hardened kernels refuse this write.
                if file.write_all_at(&code, start).is_ok() {
                    continue;
                }
            }
            page.iter()
                .try_for_each(|(address, bytes)| self.write_code(*address, bytes))?;
        }
        Ok(())
    }

    /// Writes to memory that the process itself may only execute.
    pub fn write_code(self, address: u64, code: &[u8]) -> nix::Result<()> {
        for (address, bytes) in (address..).step_by(8).zip(code.chunks(8)) {
            let address = address as ptrace::AddressType;
            let mut word = if bytes.len() < 8 {
                ptrace::read(self.0, address)?.to_ne_bytes()
            } else {
                [0; 8]
            };
            word[..bytes.len()].copy_from_slice(bytes);
            ptrace::write(self.0, address, i64::from_ne_bytes(word))?;
        }
        Ok(())
    }
}
