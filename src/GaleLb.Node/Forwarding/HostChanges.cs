using System.Collections.Immutable;
using System.Globalization;
using System.Net;

namespace GaleLb.Node.Forwarding;

/// <summary>What a process has set up on this host. The process that takes it over must undo it.</summary>
/// <param name="Device">The interface with the service addresses.</param>
/// <param name="Settings">Paths are relative to /proc/sys.</param>
internal sealed record HostChanges(
    string Device, ImmutableArray<IPAddress> Addresses, ImmutableArray<(string Path, int Before, int Now)> Settings)
{
    /// <summary>Returns null if the text is incomplete. Another release may have written it, so unknown lines are ignored.</summary>
    /// <exception cref="FormatException">A line has a wrong value.</exception>
    public static HostChanges? Parse(string text)
    {
        string[][] lines = [.. text.Split('\n').Select(line => line.Split(' '))];
        if (lines is not [["device", string device], .., ["end"]])
            return null;
        return new HostChanges(
            device,
            [.. lines.Where(line => line is ["address", _]).Select(line => IPAddress.Parse(line[1]))],
            [.. lines.Where(line => line is ["setting", _, _, _]).Select(line => (line[1], Number(line[2]), Number(line[3])))]);

        static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);
    }

    public string Format() =>
        $"device {Device}\n"
        + string.Concat(Addresses.Select(address => $"address {address}\n"))
        + string.Concat(Settings.Select(one => $"setting {one.Path} {one.Before} {one.Now}\n"))
        + "end";
}
