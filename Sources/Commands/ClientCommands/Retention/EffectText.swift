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

    /// `freed` is nil if nothing is removed.
    static func directory(
        _ effect: CompactionEffectView, freed: FreedBytes?, isPreview: Bool,
        _ advice: CompactionAdvice
    ) -> String {
        let other = effect.dataBytes &+ (freed?.total ?? 0)
        let change =
            other > 0
            ? (isPreview
                ? "would grow by about \(size(other)), which is"
                : "grew by \(size(other)), which would have been")
                + " written anyway: the newest events' index and tree"
                + (isPreview ? "" : ", and new events")
            : "\(isPreview ? "would shrink by about" : "shrank by") \(size(other)), as older segments are compressed or merged"
        return lines(
            [
                freed?.text(isPreview: isPreview) ?? "",
                other == 0 ? "" : (freed == nil ? "" : "apart from that, ") + "the data \(change)",
                effect.preallocatedBytes == 0
                    ? ""
                    : "the space preallocated for new events: \(signed(effect.preallocatedBytes))",
            ] + self.advice(freed, advice))
    }

    /// Says what to do about a removal that frees nothing; empty otherwise.
    static func advice(_ freed: FreedBytes?, _ advice: CompactionAdvice) -> [String] {
        freed.map { $0.total <= 0 } == true ? [advice.ifLarger] : []
    }

    /// A sentence for each reader for which `latest` spares revisions.
    static func waits(_ verb: String, for readers: [ReaderLossView]) -> [String] {
        readers.map {
            "\(verb) for \($0.title): \(Counted.text($0.revisions, "outdated revision stays", "outdated revisions stay")) until it has read on"
        }
    }

    static func lines(_ sentences: [String]) -> String {
        sentences.filter { !$0.isEmpty }.map { Printable.text($0) + "\n" }.joined()
    }
}

/// The bytes that a removal itself frees; negative if files grow.
struct FreedBytes {
    private let segments: Int64
    /// Only an expiry shrinks index and tree.
    private let derived: Int64

    var total: Int64 { segments &+ derived }

    init(segments: Int64, expired: UInt64, _ effect: CompactionEffectView) {
        self.segments = segments
        derived = expired > 0 ? max(0 &- effect.derivedBytes, 0) : 0
    }

    func text(isPreview: Bool) -> String {
        let size = EffectText.size
        guard total > 0 else {
            return isPreview
                ? "the removal would free nothing: the segments would grow by about \(size(total))"
                : "the removal freed nothing: the segments grew by \(size(total))"
        }
        return "the removal \(isPreview ? "would free about" : "freed") \(size(total))"
            + (derived > 0 ? ", of which \(size(derived)) in index and tree" : "")
    }
}
