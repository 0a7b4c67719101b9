using System.Collections.Immutable;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>The timeouts of test clusters, as environment variables for topology.sh. Later variables replace earlier ones.</summary>
public static class Timeouts
{
    /// <summary>
    /// The default. A busy machine takes no healthy node down, and no test is affected by the failures of nodes in the one before.
    /// </summary>
    public static readonly ImmutableArray<string> Generous =
    [
        "GALE_CHECKS_TIMEOUT=5s", "GALE_CHECKS_BEFORE_ROUTING=2", "GALE_BLACK_LIST_AFTER_FAILS=-1", "GALE_MAX_EJECT_SHARE=1.0",
        "GALE_NODE_CHECK_INTERVAL=500ms", "GALE_NODE_CHECK_TIMEOUT=500ms", "GALE_NODE_CHECK_FALL=3",
    ];

    /// <summary>The defaults of topology.sh, which every release can read. Searches use them to get many failures in little time.</summary>
    public static readonly ImmutableArray<string> Short =
        [.. Generous.Select(setting => setting[..(setting.IndexOf('=', StringComparison.Ordinal) + 1)])];

    /// <summary>The checks_timeout of <see cref="Generous"/>.</summary>
    public static readonly TimeSpan GenerousChecks = TimeSpan.FromSeconds(5);

    /// <summary>The checks_timeout of <see cref="Short"/>.</summary>
    public static readonly TimeSpan ShortChecks = TimeSpan.FromSeconds(1);
}
