internal import CLinux

/// Reports a trap or fatal signal before the process ends.
package enum CrashReport {
    /// Marks a tag as set: 0 is a valid value.
    private static let tagBit: UInt64 = 1 << 32

    /// From now on a trap or another fatal signal writes one log line with its source location to
    /// standard error. The process still ends by that signal. Call it before any thread starts.
    package static func install(version: String) { unsafe daybook_crash_install(version) }

    /// Names what the calling thread works on from now on; nil for nothing in particular.
    package static func setTag(_ tag: UInt32?) {
        daybook_crash_set_tag(tag.map { tagBit | UInt64($0) } ?? 0)
    }

    /// Runs `body`. If the calling thread crashes meanwhile with a tag set, it runs `hook` with the
    /// tag at once, inside the signal handler. Other threads then get half a second to pass on what
    /// the hook has sent. A hook that crashes or hangs does not prevent the log line.
    package static func withHook<Value, Failure: Error>(
        _ hook: @escaping (UInt32) -> Void, during body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let box = unsafe Unmanaged.passRetained(HookBox(hook))
        unsafe daybook_crash_set_hook(
            { tag, context in
                guard let context = unsafe context else { return }
                let box = unsafe Unmanaged<HookBox>.fromOpaque(context).takeUnretainedValue()
                box.hook(UInt32(truncatingIfNeeded: tag))
            }, box.toOpaque())
        defer {
            daybook_crash_set_hook(nil, nil)
            unsafe box.release()
        }
        return try body()
    }
}

private final class HookBox {
    let hook: (UInt32) -> Void

    init(_ hook: @escaping (UInt32) -> Void) { self.hook = hook }
}
