import Linux

/// The data directory that the container image gives, unless a flag, variable or file sets one.
package enum ImageDefaults {
    package static let dataVariable: String = "DAYBOOK_DEFAULT_DATA"

    static func apply(
        to arguments: inout Arguments, flags: [Flag], _ environment: (String) -> String?
    ) {
        guard let flag = flags.first(where: { $0.name == "data" && $0.hasVariable }),
            let value = environment(dataVariable), !value.isEmpty,
            // An empty variable of the flag's own takes the default away.
            environment(flag.variable) == nil
        else { return }
        switch arguments.origins[flag.name] {
        case nil: break
        // Earlier images overrode the file's directory, so a store may be in the default one.
        case .file where hasStore(value): break
        default: return
        }
        arguments.set(flag.name, to: value, from: .variable(dataVariable))
    }

    private static func hasStore(_ directory: String) -> Bool {
        ["identity", "genesis"].contains { SmallFile.exists("\(directory)/\($0)") }
    }
}
