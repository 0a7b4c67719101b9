namespace GaleLb.Api;

/// <summary>The time over which a request ends surplus connections.</summary>
public static class SurplusTimes
{
    public static readonly TimeSpan Default = TimeSpan.FromMinutes(1);
    public static readonly TimeSpan Max = TimeSpan.FromHours(1);
}
