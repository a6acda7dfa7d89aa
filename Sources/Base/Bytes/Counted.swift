/// Numbers with what they count, as people write them.
package enum Counted {
    /// `1 event`, `2 events`. Without `plural` the noun takes an s.
    package static func text(
        _ number: some CustomStringConvertible, _ noun: String, _ plural: String? = nil
    ) -> String {
        let digits = number.description
        return digits + " " + (digits == "1" ? noun : plural ?? noun + "s")
    }
}
