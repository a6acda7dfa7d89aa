package import Records

extension Refusal {
    /// The refusal of a read in quarantine. Its parameter error tells programs that repeating does
    /// not help.
    package init(readCrashed node: NodeID) {
        let message =
            "This read crashed node \(node), which is a bug in Daybook. Reads with the same filters "
            + "are refused to protect the other nodes. Change the filters, and report the line "
            + "\"event=crashed\" of the node's log."
        self.init(
            .applicationCrash, message, faults: [ParameterFault("filters", .notAllowed, message)])
    }
}
