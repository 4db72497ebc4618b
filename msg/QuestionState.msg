# A question about an uncertain object.

uint8 OPEN=0                # robots take second looks
uint8 ASKING=1              # it waits for a person
uint8 DECIDED=2
uint8 NOT_THERE=3
uint8 ANSWERED=4            # by a person

string name
uint8 phase
SeenObject about            # the robots' estimate when they opened or settled the question
string reason
uint32 looks                # second looks that have ended
string[] robots             # those that have seen the place
string answer               # ANSWERED: the label; empty if nothing is there
string operator_name        # ANSWERED: the person who answered
string[] pictured           # ASKING: the robots that have given an image
