using GaleLb.Configuration;
using GaleLb.Configuration.Writing;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.Cli.Import;

/// <summary>Writes the check of a service. GaleLB checks all nodes of a service in the same way.</summary>
internal static class ImportedServiceCheck
{
    private static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(100), IntervalMax = TimeSpan.FromMilliseconds(
        ServiceCheck.IntervalMsMax);

    /// <summary>Returns the keys for lb.toml; none if the default is right, or if no connection can check the service.</summary>
    public static IReadOnlyList<string> Write(ImportedService service, ImportedSetup setup)
    {
        List<ImportedServer> servers = [.. service.Servers.Where(server => server.Check is not null)];
        if (servers.Find(server => server.Check != servers[0].Check) is { } other)
        {
            setup.Note(other.At, $"{service.Name}: its servers have different checks; a service has one, here that of {servers[0].Host}");
        }

        ImportedCheck check = servers.Count > 0 ? servers[0].Check! : new ImportedCheck();
        if (check.Port is null && (service.Protocol == Protocol.Udp || service.FirstPort != service.LastPort))
        {
            setup.Note(
                service.At,
                $"{service.Name}: a connection checks neither UDP nor a range of ports; name a TCP port in its check, or install "
                + "gale-node on the servers");
            return [];
        }

        List<string> keys = [];
        if (check.Path is { } path)
        {
            keys.Add($"type = \"{(check.IsTls ? "https" : "http")}\", path = {TomlLine.Text(path)}");
        }

        AddIf(check is { Path: not null, DrainStatus: not null }, $"drain_status = {check.DrainStatus}");

        // The other balancers do not verify certificates unless they are told to.
        AddIf(check.IsTls, "verify = false");
        AddIf(check.Port is not null, $"port = {check.Port}");
        AddIf(check.Send.Length > 0, $"send = {TomlLine.Text(check.Send)}");
        AddIf(check.Expect.Length > 0, $"expect = {TomlLine.Text(check.Expect)}");
        TimeSpan usual = TimeSpan.FromMilliseconds(ServiceCheck.Default.IntervalMs);
        TimeSpan interval = Clamp(check.Interval ?? usual, IntervalMin, IntervalMax);
        AddIf(interval != usual, $"interval = \"{DurationText.Format(interval)}\"");
        TimeSpan usualTimeout = TimeSpan.FromMilliseconds(ServiceCheck.Default.TimeoutMs);
        TimeSpan timeout = Clamp(check.Timeout ?? usualTimeout, TimeSpan.FromMilliseconds(10), interval);
        AddIf(timeout != usualTimeout, $"timeout = \"{DurationText.Format(timeout)}\"");
        int fall = Math.Clamp(check.Fall ?? ServiceCheck.Default.Fall, 1, ServiceCheck.CountMax);
        AddIf(fall != ServiceCheck.Default.Fall, $"fall = {fall}");
        return keys;

        void AddIf(bool isSet, string key)
        {
            if (isSet)
            {
                keys.Add(key);
            }
        }
    }

    private static TimeSpan Clamp(TimeSpan value, TimeSpan min, TimeSpan max) => value < min ? min : value > max ? max : value;
}
