/// A note that a job sent while none of its runs was open. It is an event, but no run: histories and
/// monitors leave it out.
package enum LooseNote {
    /// Marks such events. No real file has a slash in its name.
    package static let fileName: [UInt8] = Array("ping/log".utf8)
}
