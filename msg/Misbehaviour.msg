# Proof of equivocation: a robot signed two conflicting messages, which an honest robot never does.

builtin_interfaces/Time stamp   # when this robot obtained the proof
string robot                # robot that equivocated
string what                 # description of what it did
bool excluded               # this robot now ignores it (agreed_on_equivocation: exclude)
uint8[] proof               # Accusation (docs/wire.md): two signed frames, independently verifiable
