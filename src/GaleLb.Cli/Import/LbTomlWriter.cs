using System.Net;
using System.Text;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.State.Forwarding;

namespace GaleLb.Cli.Import;

/// <summary>Writes lb.toml for imported services and their servers.</summary>
internal sealed class LbTomlWriter(string source, ImportedSetup setup)
{
    private const int ReplicasMin = 3;

    private const ushort Quic = 443;

    /// <summary>Returns a file that gale-lb accepts. Services and servers that it does not accept are left out and noted.</summary>
    public string Write()
    {
        ServiceNames.Assign(setup.Services);
        NoteRanges();
        while (true)
        {
            string text = WriteServices();
            ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(text));
            if (result.Options is not null)
            {
                return text;
            }

            if (Find("services") is { Detail: { } why, Index: int service })
            {
                setup.Note(setup.Services[service].At, $"the service {setup.Services[service].Name} was left out: {why}");
                setup.Services.RemoveAt(service);
            }
            else if (Find("nodes") is { Detail: { } reason, Index: int node })
            {
                ImportedServer server = ImportedNode.Of(setup).Where(n => n.HasPlace).ElementAt(node).First;
                setup.Note(server.At, $"the server {server.Host} was left out: {reason}");
                setup.RemoveServer(server.Host);
            }
            else
            {
                throw new InvalidOperationException($"galectl import wrote an invalid file: {result.Errors[0]}");
            }

            (string? Detail, int Index) Find(string section) =>
                result.Errors.FirstOrDefault(e => e.Key.StartsWith($"{section}[", StringComparison.Ordinal)) is { } error
                    ? (error.Detail, int.Parse(
                        error.Key.AsSpan(section.Length + 1, error.Key.IndexOf(']', StringComparison.Ordinal) - section.Length - 1)))
                    : default;
        }
    }

    private ushort NodePort => FreePort(7070);

    private ushort ApiPort => FreePort(5555);

    private ushort ReplicaPort => FreePort(9090);

    /// <summary>Returns the port, or the next one that no service uses.</summary>
    private ushort FreePort(ushort wanted)
    {
        ushort port = wanted;
        while (port < ushort.MaxValue && setup.Services.Exists(service => service.FirstPort <= port && service.LastPort >= port))
        {
            port++;
        }

        return port;
    }

    /// <summary>The addresses from the file, and addresses for documentation in place of missing ones.</summary>
    private IPAddress[] Replicas
    {
        get
        {
            HashSet<IPAddress> services = [.. setup.Services.SelectMany(service => service.Addresses)];
            IPAddress[] known = [.. setup.Replicas.Where(address => !services.Contains(address))];
            IEnumerable<IPAddress> examples = Enumerable.Range(1, 254).Select(i => new IPAddress([192, 0, 2, (byte)i]))
                .Where(a => !services.Contains(a) && !known.Contains(a));
            return [.. known, .. examples.Take(Math.Max(0, ReplicasMin - known.Length))];
        }
    }

    private string WriteServices()
    {
        string publicInterface = setup.PublicInterface ?? "eth0";
        StringBuilder text = new();
        text.Append(
            $"""
            # Converted from {ServiceNames.Clean(Path.GetFileName(source))}.
            # Before you use this file, set both interfaces and the addresses of the replicas.

            [private_interface]
            node_port = {NodePort}
            api_port = {ApiPort}
            load_balancer_port = {ReplicaPort}
            net_interface_private = {TomlLine.Text(publicInterface)}

            [public_interface]
            net_interface_public = {TomlLine.Text(publicInterface)}
            {(setup.Services.Exists(service => service.Addresses.Count > 0) ? "failover = \"arp\"\n" : "")}
            [load_balancer_quorum]
            addresses = {TomlLine.Endpoints(Replicas, ReplicaPort)}

            """);
        List<ImportedNode> nodes = ImportedNode.Of(setup);
        foreach (ImportedService service in setup.Services)
        {
            List<string> backups = [.. nodes.Where(node => node.IsBackupOf(service)).Select(node => node.Names)];
            text.Append($"\n[[services]]\nname = {TomlLine.Text(service.Name)}\n");
            text.Append(service.Addresses.Count > 0 ? $"addresses = {TomlLine.Addresses(service.Addresses)}\n" : "");
            text.Append(
                service.FirstPort == service.LastPort
                    ? $"port = {service.FirstPort}\n"
                    : $"port = \"{service.FirstPort}-{service.LastPort}\"\n");
            text.Append(service.Protocol == Protocol.Udp ? "protocol = \"udp\"\n" : "");
            text.Append(
                service.Forwarding == ForwardingMode.L4 ? "" : $"forwarding = \"{service.Forwarding.ToString().ToLowerInvariant()}\"\n");
            text.Append(service.IsByLoad ? "scheduler = \"least_load\"\n" : "");
            text.Append(service.IsHashedBySource || service is { Protocol: Protocol.Udp, FirstPort: Quic } ? "hash = \"source\"\n" : "");
            text.Append(
                service.Forwarding == ForwardingMode.L4 && ImportedNode.TargetPort(service) is { } target
                    ? $"target_port = {target}\n"
                    : "");
            text.Append(service.ProxyProtocol ? "proxy_protocol = true\n" : "");
            text.Append(backups.Count > 0 ? $"backup_nodes = {TomlLine.List(backups)}\n" : "");
            text.Append(SlowStart(service) is { } start ? $"slow_start = \"{DurationText.Format(start)}\"\n" : "");
            text.Append(
                ImportedServiceCheck.Write(service, setup) is { Count: > 0 } check ? $"check = {{ {string.Join(", ", check)} }}\n" : "");
        }

        foreach (ImportedNode node in nodes)
        {
            text.Append($"\n{string.Join('\n', node.Write())}\n");
        }

        return text.ToString();
    }

    /// <summary>Returns the longest one of the servers, since a service has one for all of them.</summary>
    private static TimeSpan? SlowStart(ImportedService service)
    {
        double? longest = service.Servers.Max(server => server.SlowStart)?.TotalMilliseconds;
        return longest >= State.Services.SlowStart.DurationMsMin
            ? TimeSpan.FromMilliseconds(Math.Min(longest.Value, State.Services.SlowStart.DurationMsMax)) : null;
    }

    private void NoteRanges()
    {
        foreach (ImportedService service in setup.Services.Where(
            service => service.FirstPort != service.LastPort && service.Servers.Any(server => server.Port > 0)))
        {
            setup.Note(
                service.At,
                $"{service.Name}: GaleLB sends each port of a range to the same port on the nodes; the servers must listen on "
                + $"{service.FirstPort}-{service.LastPort}");
        }
    }
}
