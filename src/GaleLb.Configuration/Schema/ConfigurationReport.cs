using System.Collections.Immutable;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Schema;

/// <summary>Collects errors and warnings of one file.</summary>
internal sealed class ConfigurationReport(string file)
{
    /// <summary>The number of errors, and of warnings, that are reported. More are only counted.</summary>
    public const int MessagesMax = 100;

    private readonly List<ConfigurationMessage> _errors = [];
    private readonly List<ConfigurationMessage> _warnings = [];
    private int _errorsLeftOut;
    private int _warningsLeftOut;

    public bool HasErrors => _errors.Count > 0;

    public bool HasRoomForErrors => _errors.Count < MessagesMax;

    public ImmutableArray<ConfigurationMessage> Errors => InOrder(_errors, _errorsLeftOut, "errors");

    public ImmutableArray<ConfigurationMessage> Warnings => InOrder(_warnings, _warningsLeftOut, "warnings");

    public void Error(TomlPosition? position, string key, string detail) => Add(_errors, ref _errorsLeftOut, position, key, detail);

    public void Warn(TomlPosition? position, string key, string detail) => Add(_warnings, ref _warningsLeftOut, position, key, detail);

    private void Add(List<ConfigurationMessage> messages, ref int leftOut, TomlPosition? position, string key, string detail)
    {
        if (messages.Count < MessagesMax)
        {
            messages.Add(new ConfigurationMessage(file, position, key, detail));
        }
        else
        {
            leftOut++;
        }
    }

    private ImmutableArray<ConfigurationMessage> InOrder(List<ConfigurationMessage> messages, int leftOut, string what)
    {
        IEnumerable<ConfigurationMessage> ordered = messages.OrderBy(m => m.Position ?? TomlPosition.Start);
        return leftOut == 0 ? [.. ordered] : [.. ordered, new ConfigurationMessage(file, null, "", $"{leftOut} more {what}")];
    }
}
