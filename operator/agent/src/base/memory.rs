//! Keeps the agent's resident memory small.

/// Makes glibc map every large allocation separately, and keep one heap for all threads. Call it before any thread starts.
///
/// libqb allocates a zeroed 1 MiB buffer for each connection to corosync, and uses a few pages of
/// it. Once such a buffer has been freed, glibc would take the next ones from the heap and zero
/// them itself, which makes all their pages resident.
///
/// The jobs read /etc/pve on different threads. With a heap each, their peaks would add up.
pub fn configure_allocator() {
    // SAFETY: the calls take no pointer. Setting the default threshold stops glibc from raising it.
    #[cfg(target_env = "gnu")]
    #[expect(unsafe_code, reason = "glibc's allocator has no safe interface for this")]
    unsafe {
        nix::libc::mallopt(nix::libc::M_MMAP_THRESHOLD, 128 * 1024);
        nix::libc::mallopt(nix::libc::M_ARENA_MAX, 1);
    }
}

/// Releases the heap's free pages. glibc would otherwise keep those that a change needed briefly.
pub fn release_free_pages() {
    // SAFETY: the call takes no pointer, and glibc locks each arena while it trims it.
    #[cfg(target_env = "gnu")]
    #[expect(unsafe_code, reason = "glibc's allocator has no safe interface for this")]
    unsafe {
        nix::libc::malloc_trim(0);
    }
}
