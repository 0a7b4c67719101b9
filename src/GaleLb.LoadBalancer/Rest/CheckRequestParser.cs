using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Converts the fields of a request to the check of a service.</summary>
internal static class CheckRequestParser
{
    /// <returns>Null if all fields have their defaults, which is the same as no check.</returns>
    public static ServiceCheck? Read(CheckFields body)
    {
        ServiceCheck usual = ServiceCheck.Default;
        (ushort first, ushort last) = ReadStatus(body.Status, usual);
        ServiceCheck check = new()
        {
            Type = ServiceRequestParser.Choice(body.Type, "check.type", [.. ServiceCheck.Types]),
            Port = body.Port is null or (>= 1 and <= ushort.MaxValue) ? (ushort)(body.Port ?? 0)
                : throw Problem.Invalid("check.port", $"1 to 65535, or nothing for the service's port, expected; not {body.Port}"),
            Path = body.Path ?? usual.Path,
            Host = body.Host ?? usual.Host,
            Verify = body.Verify ?? usual.Verify,
            StatusFirst = first,
            StatusLast = last,
            DrainStatus = body.DrainStatus is null or (>= 100 and <= 599) ? (ushort)(body.DrainStatus ?? 0)
                : throw Problem.Invalid("check.drain_status", $"a status from 100 to 599 expected, not {body.DrainStatus}"),
            Send = body.Send ?? usual.Send,
            Expect = body.Expect ?? usual.Expect,
            Steps = [.. (body.Steps ?? []).Select(ReadStep)],
            Method = body.Method ?? usual.Method,
            Headers = [.. body.Headers?.Select(header => new CheckHeader(header.Key, header.Value)) ?? []],
            Query = body.Query ?? usual.Query,
            QueryType = ServiceRequestParser.Choice(body.QueryType, "check.query_type", [.. ServiceCheck.QueryTypes]),
            User = body.User ?? usual.User,
            PasswordFile = body.PasswordFile ?? usual.PasswordFile,
            CaFile = body.CaFile ?? usual.CaFile,
            CertFile = body.CertFile ?? usual.CertFile,
            KeyFile = body.KeyFile ?? usual.KeyFile,
            IntervalMs = RequestValues.ReadDuration(body.Interval, "check.interval") ?? usual.IntervalMs,
            TimeoutMs = RequestValues.ReadDuration(body.Timeout, "check.timeout") ?? usual.TimeoutMs,
            Rise = ReadCount("check.rise", body.Rise) ?? usual.Rise,
            Fall = ReadCount("check.fall", body.Fall) ?? usual.Fall,
        };
        return check == usual ? null : check;
    }

    private static CheckStep ReadStep(CheckStepFields step, int index)
    {
        (CheckStepKind Kind, string? Text)[] fields =
        [
            (CheckStepKind.Send, step.Send), (CheckStepKind.Expect, step.Expect), (CheckStepKind.SendHex, step.SendHex),
            (CheckStepKind.ExpectHex, step.ExpectHex),
        ];
        return Array.FindAll(fields, field => field.Text is not null) is [var only]
            ? new CheckStep(only.Kind, only.Text!)
            : throw Problem.Invalid("check.steps", $"step {index + 1}: exactly one of {string.Join(", ", CheckStep.Keys)} expected");
    }

    private static (ushort First, ushort Last) ReadStatus(string? text, ServiceCheck usual) =>
        text is null ? (usual.StatusFirst, usual.StatusLast)
        : StatusRange.TryParse(text, out StatusRange range) ? (range.First, range.Last)
        : throw Problem.Invalid("check.status", $"{StatusRange.Expected}, expected, not \"{text}\"");

    private static byte? ReadCount(string field, int? count) =>
        count is null or (>= 1 and <= ServiceCheck.CountMax)
            ? (byte?)count
            : throw Problem.Invalid(field, $"1 to {ServiceCheck.CountMax} expected, not {count}");
}
