extension UInt64 {
    /// The sum, or the largest value if it overflows: numbers in a response can be anything.
    package func saturatingAdd(_ other: UInt64) -> UInt64 {
        let (sum, overflow) = addingReportingOverflow(other)
        return overflow ? .max : sum
    }
}
