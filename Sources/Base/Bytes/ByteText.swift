/// Numbers of bytes for people.
package enum ByteText {
    /// `512 B`, `16.0 MiB`.
    package static func text(_ count: Int) -> String {
        guard count >= 1_024 else { return "\(count) B" }
        var unit = 0
        var tenths = count / 1_024 * 10 + count % 1_024 * 10 / 1_024
        while tenths >= 10_240, unit < 3 {
            tenths /= 1_024
            unit += 1
        }
        return "\(tenths / 10).\(tenths % 10) \(["KiB", "MiB", "GiB", "TiB"][unit])"
    }

    /// `37%` of `whole`; `<1%` for the little that is not nothing.
    package static func share(_ part: Int, of whole: Int) -> String {
        guard part > 0, whole > 0 else { return "0%" }
        let percent = (part * 100 + whole / 2) / whole
        return percent == 0 ? "<1%" : "\(percent)%"
    }
}
