using GaleLb.Api;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Reads the fields port, last_port and ports of a request for a service.</summary>
internal static class PortFields
{
    /// <param name="read">The definition that the request is based on; null if unknown. A client that only repeats its port may not know
    /// ranges or lists, so an existing one is kept.</param>
    public static ServicePorts Read(ServiceRequest body, ServiceDefinition? read)
    {
        ServicePorts? listed = body.Ports is { } list ? Parse("ports", list) : null;
        if (body.Port is not { } port)
            return listed ?? throw Problem.Invalid("port", "the port that clients connect to, 1 to 65535, expected");
        ServicePorts ports = port.Text is null ? WithLast(port.Number, body.LastPort, read) : Parse("port", port);
        if (body.LastPort is { } last && last != ports.Last)
            throw Problem.Invalid("last_port", $"{ports.Last} or nothing expected, because port contains all ports; not {last}");
        if (port.Text is null && ports.IsSingle && (listed ?? read?.Ports) is { IsList: true } whole)
            ports = whole.First == ports.First ? whole : ports;
        return listed is null || listed == ports
            ? ports
            : throw Problem.Invalid("ports", $"the list {listed} contradicts port {ports}; expected only one of the two fields");
    }

    /// <summary>An answer has a single port twice. Changing only the first one from 8080 to 80 would open 8,001 ports.</summary>
    public static void RefuseAccidentalRange(ServiceRequest body, ServiceDefinition? present)
    {
        if (body is not { Port: { Text: null } port, LastPort: { } last } || port.Number >= last)
            return;
        bool mayBeSlip = present is null || (!present.IsRange && present.Port == last);
        if (mayBeSlip)
            throw Problem.Invalid("last_port", $"{port} expected, as in port; not {last}. For a range, write port as \"{port}-{last}\"");
    }

    private static ServicePorts Parse(string field, PortRequest given) =>
        ServicePorts.TryParse(given.Text ?? $"{given.Number}", out ServicePorts ports)
            ? ports
            : throw Problem.Invalid(field, $"1 to 65535, or {ServicePorts.Expected}, expected; not {given}");

    private static ServicePorts WithLast(int port, int? given, ServiceDefinition? read)
    {
        if (port is < 1 or > 65535)
            throw Problem.Invalid("port", $"1 to 65535 expected, not {port}");
        int last = given ?? (read?.Port == port ? read.LastPort : port);
        if (last < port || last > 65535)
            throw Problem.Invalid("last_port", $"{port} to 65535, or nothing for a single port, expected; not {last}");
        return new ServicePorts((ushort)port, (ushort)last);
    }
}
