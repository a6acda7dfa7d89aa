import Bytes
import CommandLine
import Diagnosis

/// The sentences that the preview and the report of a compaction share.
enum EffectText {
    static func size(_ bytes: Int64) -> String { ByteText.text(Int(clamping: bytes.magnitude)) }

    static func signed(_ bytes: Int64) -> String {
        (bytes < 0 ? "-" : bytes > 0 ? "+" : "") + size(bytes)
    }

    /// Follows a number of revisions. Nobody can tell to which events damaged revisions belong.
    static func wholeEvents(_ effect: CompactionEffectView?, policy: String) -> String {
        guard let effect, policy != "drop-damaged" else { return "" }
        guard effect.wholeEvents > 0 else { return " (all events remain)" }
        return " (\(Counted.text(effect.wholeEvents, "event disappears", "events disappear")))"
    }

    static func directory(_ effect: CompactionEffectView, isPreview: Bool) -> String {
        let verbs =
            isPreview ? ("would grow by about", "would shrink by about") : ("grew by", "shrank by")
        return "the data \(effect.dataBytes > 0 ? verbs.0 : verbs.1) "
            + "\(size(effect.dataBytes)): segments \(signed(effect.segmentBytes)), "
            + "index and tree \(signed(effect.derivedBytes))\n"
            + (effect.preallocatedBytes == 0
                ? ""
                : "apart from that, the space preallocated for new events: "
                    + "\(signed(effect.preallocatedBytes))\n")
    }

    /// Explains a growth; empty without one.
    static func advice(_ effect: CompactionEffectView?, _ advice: CompactionAdvice) -> [String] {
        effect?.dataBytes ?? 0 > 0 ? [advice.ifLarger] : []
    }

    static func lines(_ sentences: [String]) -> String {
        sentences.filter { !$0.isEmpty }.map { Printable.text($0) + "\n" }.joined()
    }
}
