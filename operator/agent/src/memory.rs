//! Returns free memory to the kernel.

/// Releases the heap's free pages. A change of 16 hosts briefly needs several MiB, which glibc
/// would otherwise never release.
pub fn release_free_pages() {
    // SAFETY: the call takes no pointer, and glibc locks each arena while it trims it.
    #[cfg(target_env = "gnu")]
    #[expect(unsafe_code, reason = "glibc's allocator has no safe interface for this")]
    unsafe {
        nix::libc::malloc_trim(0);
    }
}
