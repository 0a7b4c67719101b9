namespace GaleLb.Configuration.Tests;

internal static class ResultAssertions
{
    /// <summary>Expects one message that matches "KEY: DETAIL" or "warning: KEY: DETAIL", or none if the pattern is null.</summary>
    public static void ShouldReportOnly<T>(this ConfigurationResult<T> result, string? pattern)
        where T : class
    {
        string[] messages =
            [.. result.Errors.Select(m => $"{m.Key}: {m.Detail}"), .. result.Warnings.Select(m => $"warning: {m.Key}: {m.Detail}")];
        if (pattern is null)
            messages.Should().BeEmpty();
        else
            messages.Should().ContainSingle().Which.Should().Match(pattern);
    }
}
