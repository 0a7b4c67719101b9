namespace GaleLb.Bpf.Tests.Support;

/// <summary>
/// A <see cref="RootTheoryAttribute"/> that needs a kernel whose BPF_PROG_TEST_RUN can compare the checksum of a NIC (CHECKSUM_COMPLETE).
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ChecksumCompleteTheoryAttribute : TheoryAttribute
{
    /// <summary>The flag of BPF_PROG_TEST_RUN that enables the comparison.</summary>
    public const uint Flag = 1u << 2;

    private static readonly Version Since = new(6, 18);

    public ChecksumCompleteTheoryAttribute()
    {
        if (new RootFactAttribute().Skip is { } reason)
            Skip = reason;
        else if (!IsKnown)
            Skip = $"BPF_PROG_TEST_RUN checks CHECKSUM_COMPLETE since Linux {Since}";
    }

    /// <summary>Whether this kernel supports <see cref="Flag"/>.</summary>
    public static bool IsKnown => Environment.OSVersion.Version >= Since;
}
