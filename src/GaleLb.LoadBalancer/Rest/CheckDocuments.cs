using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Describes the check of a service, with the fields that apply to its type.</summary>
internal static class CheckDocuments
{
    public static CheckFields Of(ServiceCheck check) => new()
    {
        Type = check.TypeName,
        Port = check.Port == 0 ? null : check.Port,
        Path = check.IsHttp ? check.Path : null,
        Host = Given(check.Host),
        Verify = check.UsesTls ? check.Verify : null,
        Status = check.IsHttp ? check.StatusText : null,
        DrainStatus = check.DrainStatus == 0 ? null : check.DrainStatus,
        Send = Given(check.Send),
        Expect = Given(check.Expect),
        Interval = Duration(check.IntervalMs),
        Timeout = Duration(check.TimeoutMs),
        Rise = check.Rise,
        Fall = check.Fall,
        Steps = check.Steps.IsEmpty ? null : [.. check.Steps.Select(Of)],
        Method = check.Method == ServiceCheck.Default.Method ? null : check.Method,
        Headers = check.Headers.IsEmpty ? null : check.Headers.ToDictionary(h => h.Name, h => h.Value, StringComparer.Ordinal),
        Query = Given(check.Query),
        QueryType = check.Type == CheckType.Dns ? check.QueryTypeName : null,
        User = Given(check.User),
        PasswordFile = Given(check.PasswordFile),
        CaFile = Given(check.CaFile),
        CertFile = Given(check.CertFile),
        KeyFile = Given(check.KeyFile),
    };

    private static CheckStepFields Of(CheckStep step) => step.Kind switch
    {
        CheckStepKind.Send => new(Send: step.Text),
        CheckStepKind.Expect => new(Expect: step.Text),
        CheckStepKind.SendHex => new(SendHex: step.Text),
        _ => new(ExpectHex: step.Text),
    };

    private static string? Given(string text) => text.Length > 0 ? text : null;

    private static string Duration(long ms) => DurationText.Format(TimeSpan.FromMilliseconds(ms));
}
