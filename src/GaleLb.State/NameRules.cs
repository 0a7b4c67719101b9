using System.Buffers;

namespace GaleLb.State;

/// <summary>Checks names. The methods return an error message, or null if the name is valid.</summary>
public static class NameRules
{
    public const int NodeNameMax = 253;
    public const int ServiceNameMax = 253;

    /// <summary>The longest name of a group, and of a service before <see cref="StateVersions.LongNames"/>.</summary>
    public const int ShortNameMax = 63;

    public const int TextMax = 1024;

    private static readonly SearchValues<char> Allowed =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

    public static string? CheckNode(string name) => Check("node", name, NodeNameMax);

    public static string? CheckService(string name) => Check("service", name, ServiceNameMax);

    public static string? CheckFloating(string name) => Check("section", name, ShortNameMax);

    /// <summary>The name is part of a URL, in which "." and ".." have another meaning.</summary>
    public static string? CheckToken(string name) =>
        name.StartsWith('.') ? "a token name does not begin with '.'" : Check("token", name, ShortNameMax);

    /// <summary>Returns why a state version cannot store these names of services; null if it can.</summary>
    public static string? CheckServicesAt(uint stateVersion, IEnumerable<string> names) =>
        stateVersion < StateVersions.LongNames && names.FirstOrDefault(name => name.Length > ShortNameMax) is { } tooLong
            ? $"a service name has 1 to {ShortNameMax} characters before state version {StateVersions.LongNames}; "
                + $"this one has {tooLong.Length}"
            : null;

    private static string? Check(string what, string name, int lengthMax)
    {
        if (name.Length is 0 || name.Length > lengthMax)
            return $"a {what} name has 1 to {lengthMax} characters; this one has {name.Length}";
        int bad = name.AsSpan().IndexOfAnyExcept(Allowed);
        return bad < 0 ? null : $"a {what} name consists of a-z, A-Z, 0-9, '.', '_' and '-'; '{name}' has another character at {bad}";
    }
}
