/// The sizes of an output and of the files beside it.
struct OutputSizes {
    /// nil if it stays uncompressed.
    var compressedBytes: Int?
    var columnBytes: Int = 0
    var placesBytes: Int = 0
    var treeNodes: Int = 0
    /// nil if the segment has its rows in the index already.
    var tableBytes: Int?
}

/// The outputs that a preview has made, from which it scales those of similar segments.
struct ForecastSamples {
    /// Beyond so many samples the oldest goes.
    private static let limit: Int = 16

    /// `traits` are amounts that describe a segment and what becomes of it.
    private var samples: [(traits: [Int], outputBytes: Int, sizes: OutputSizes)] = []

    mutating func add(_ sizes: OutputSizes, traits: [Int], outputBytes: Int) {
        samples.append((traits, outputBytes, sizes))
        if samples.count > Self.limit { samples.removeFirst() }
    }

    /// Scales a sample whose traits are all within 5% of these; nil if there is none.
    func sizes(traits: [Int], outputBytes: Int) -> OutputSizes? {
        let sample = samples.last { zip($0.traits, traits).allSatisfy { abs($0 - $1) * 20 <= $0 } }
        guard let sample else { return nil }
        let factor = Double(outputBytes) / Double(max(sample.outputBytes, 1))
        func scaled(_ amount: Int) -> Int { Int(Double(amount) * factor) }
        return OutputSizes(
            compressedBytes: sample.sizes.compressedBytes.map(scaled),
            columnBytes: scaled(sample.sizes.columnBytes),
            placesBytes: scaled(sample.sizes.placesBytes), treeNodes: scaled(sample.sizes.treeNodes)
        )
    }
}
